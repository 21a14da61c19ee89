# The book requires Jupyter Book 1, from requirements.txt. Version 2 cannot build it, and its
# upgrade renames this file and _toc.yml.
title: kcm-lite
author: The kcm-lite authors
copyright: "2026"
only_build_toc_files: true
exclude_patterns: [".*"] # hidden folders too (.venv), which the line above overlooks

# The public repository; see tools/kcm_book/pages/repository.py. While no address is known, the pages
# say how to run them locally.
repository:
  url: ""
  branch: main

execute:
  execute_notebooks: cache
  allow_errors: false
  timeout: 600 # seconds per cell; notebooks run in parallel and share the cores
  stderr_output: warn

parse:
  # Jupyter Book's defaults, and amsmath, because Jupyter shows \begin{align} without dollars too.
  myst_enable_extensions: [amsmath, colon_fence, dollarmath, linkify, substitution, tasklist]

html:
  home_page_in_navbar: true
  use_multitoc_numbering: false

sphinx:
  recursive_update: true
  local_extensions:
    kcm_book: tools
  extra_extensions:
    - sphinx.ext.autodoc
    - sphinx.ext.napoleon
    - sphinx.ext.viewcode
  config:
    suppress_warnings: [myst.domains, myst.header] # a notebook may skip a level of headings
    numfig: false # no figure is numbered, and numbering would load every page a second time
    # A cell that raises fails the build; allow_errors alone does not do that.
    nb_execution_raise_on_error: true
    nb_merge_streams: true
    # Nothing from another site: formulas are MathML, widgets are the extension's Explorers.
    html_math_renderer: kcm_mathml
    nb_ipywidgets_js: {}
    myst_heading_anchors: 3 # so that a page can link to a section of another
    # Formulas have no space inside their dollars: so $NS and $setElementOrder in prose are none.
    myst_dmath_allow_space: false
    myst_dmath_allow_digits: false
    myst_dmath_double_inline: true # as in Jupyter, $$...$$ can be inside a paragraph
    html_context: {default_mode: auto}
    # A depth of 0 collapses the parts of the sidebar. navigation.py keeps the first one open.
    html_theme_options: {navbar_persistent: [], show_navbar_depth: 0}
    html_last_updated_fmt: null
    language: en
    autodoc_member_order: bysource
    autodoc_typehints_format: short
    autodoc_preserve_defaults: true
    napoleon_use_ivar: true
    # Only the documented API has entries. Its signatures also mention the types of Python, of
    # libraries and of our internal modules.
    nitpick_ignore_regex:
      - ["py:.*", "(?!kcm_lite\\.).*"]
      - ["py:(class|obj)", "kcm_lite\\.(clock|eventloop|trace|\\w+\\.\\w+)\\..*"]
      - ["py:(class|obj)", ".*\\._\\w+"]
