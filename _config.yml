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
    # Old addresses of pages, and where their text is now.
    kcm_moved:
      book/01_startup: book/kubernetes/01_startup_in_depth
      book/01b_leader_election: book/kubernetes/02_leader_election
      book/02_options: book/kubernetes/03_options_in_depth
      book/02b_names_and_gates: book/kubernetes/04_controller_selection
      book/03_virtual_time: book/kubernetes/29_virtual_time
      book/04_api_server: book/kubernetes/05_api_server
      book/04a_deletion: book/kubernetes/06_deletion
      book/04b_admission_and_the_wire: book/kubernetes/05_api_server
      book/05_informers: book/kubernetes/07_informers
      book/06_work_queue: book/kubernetes/08_work_queue
      book/07_replicaset: book/kubernetes/09_replicaset_in_depth
      book/07b_victims: book/kubernetes/10_scale_down
      book/08_job: book/kubernetes/11_job_in_depth
      book/08b_job_rules: book/kubernetes/12_job_policies
      book/08c_job_pods: book/kubernetes/12_job_policies
      book/09_deployment: book/kubernetes/13_deployment_in_depth
      book/09a_sets_and_status: book/kubernetes/14_deployment_status
      book/09b_revisions_and_scaling: book/kubernetes/15_revisions_and_scaling
      book/09c_rollout_surprises: book/kubernetes/13_deployment_in_depth
      book/10_expectations: book/kubernetes/17_expectations_in_depth
      book/11_owner_references: book/kubernetes/18_owner_references
      book/11a_garbage_collection: book/kubernetes/19_garbage_collection
      book/12_cases: book/kubernetes/27_case_library
      book/12a_case_list: book/reference/list_of_cases
      book/13_laboratory: book/kubernetes/28_fault_injection
      book/15_statefulset_daemonset: book/kubernetes/21_statefulset_daemonset
      book/16_cronjob: book/kubernetes/22_cronjob
      book/17_autoscaling: book/kubernetes/23_autoscaling
      book/18_node_dies: book/kubernetes/24_when_a_node_dies
      book/19_endpoints: book/kubernetes/25_endpoints
      book/19a_volumes: book/kubernetes/26_volumes
      book/20_your_own_controller: book/kubernetes/30_your_own_controller
      book/21_test_your_operator: book/kubernetes/31_test_your_operator
      book/90_clients_events_metrics: book/kubernetes/01_startup_in_depth
      book/91_pods: book/kubernetes/09_replicaset_in_depth
      book/92_code_of_1_22: book/kubernetes/07_informers
      book/api: book/reference/api/index
      book/api_api: book/reference/api/api_objects
      book/api_apiserver: book/reference/api/api_server
      book/api_client: book/reference/api/client
      book/api_command: book/reference/api/http_tests_and_commands
      book/api_controllers: book/reference/api/controllers
      book/api_ground: book/reference/api/clock_and_trace
      book/api_manager: book/reference/api/manager
      book/api_nodes: book/reference/api/controllers
      book/api_reconcile: book/reference/api/reconcile
      book/api_serve: book/reference/api/http_tests_and_commands
      book/api_sim: book/reference/api/simulation
      book/api_validation: book/reference/api/api_objects
      book/api_viz: book/reference/api/figures_and_notebooks
      book/api_workloads: book/reference/api/controllers
      book/deviations: book/reference/deviations
      book/fidelity: book/reference/fidelity
      book/glossary: book/reference/glossary
      book/guide_faults: book/guides/inject_faults
      book/guide_library: book/guides/use_the_python_library
      book/guide_pods: book/guides/how_pods_behave
      book/guide_publish: book/guides/build_and_publish_the_book
      book/guide_pytest: book/guides/test_with_pytest
      book/guide_real_api_server: book/guides/run_on_a_real_api_server
      book/guide_scenarios: book/guides/write_a_scenario
      book/guide_serve: book/guides/serve_a_cluster
      book/guide_simulate: book/guides/simulate_your_manifests
      book/kubernetes/01_startup: book/kubernetes/01_startup_in_depth
      book/kubernetes/01b_leader_election: book/kubernetes/02_leader_election
      book/kubernetes/02_options: book/kubernetes/03_options_in_depth
      book/kubernetes/02b_names_and_gates: book/kubernetes/04_controller_selection
      book/kubernetes/03_virtual_time: book/kubernetes/29_virtual_time
      book/kubernetes/04_api_server: book/kubernetes/05_api_server
      book/kubernetes/04a_deletion: book/kubernetes/06_deletion
      book/kubernetes/04b_admission_and_the_wire: book/kubernetes/05_api_server
      book/kubernetes/05_informers: book/kubernetes/07_informers
      book/kubernetes/06_work_queue: book/kubernetes/08_work_queue
      book/kubernetes/07_replicaset: book/kubernetes/09_replicaset_in_depth
      book/kubernetes/07b_victims: book/kubernetes/10_scale_down
      book/kubernetes/08_job: book/kubernetes/11_job_in_depth
      book/kubernetes/08b_job_rules: book/kubernetes/12_job_policies
      book/kubernetes/09_deployment: book/kubernetes/13_deployment_in_depth
      book/kubernetes/09a_sets_and_status: book/kubernetes/14_deployment_status
      book/kubernetes/09b_revisions_and_scaling: book/kubernetes/15_revisions_and_scaling
      book/kubernetes/09c_rollout_surprises: book/kubernetes/13_deployment_in_depth
      book/kubernetes/10_expectations: book/kubernetes/17_expectations_in_depth
      book/kubernetes/11_owner_references: book/kubernetes/18_owner_references
      book/kubernetes/11a_garbage_collection: book/kubernetes/19_garbage_collection
      book/kubernetes/12_cases: book/kubernetes/27_case_library
      book/kubernetes/12a_case_list: book/reference/list_of_cases
      book/kubernetes/13_laboratory: book/kubernetes/28_fault_injection
      book/kubernetes/14_more_controllers: book/kubernetes/00_overview
      book/kubernetes/15_statefulset_daemonset: book/kubernetes/21_statefulset_daemonset
      book/kubernetes/16_rolling_update_pitfalls: book/kubernetes/13_deployment_in_depth
      book/kubernetes/16_cronjob: book/kubernetes/22_cronjob
      book/kubernetes/17_autoscaling: book/kubernetes/23_autoscaling
      book/kubernetes/18_node_dies: book/kubernetes/24_when_a_node_dies
      book/kubernetes/19_endpoints: book/kubernetes/25_endpoints
      book/kubernetes/19a_volumes: book/kubernetes/26_volumes
      book/kubernetes/20_more_controllers: book/kubernetes/00_overview
      book/kubernetes/20_your_own_controller: book/kubernetes/30_your_own_controller
      book/kubernetes/21_test_your_operator: book/kubernetes/31_test_your_operator
      book/kubernetes/32_summary: book/kubernetes/20_summary
      book/kubernetes/89_appendices: book/kubernetes/29_virtual_time
      book/kubernetes/90_clients_events_metrics: book/kubernetes/01_startup_in_depth
      book/kubernetes/91_pods: book/kubernetes/09_replicaset_in_depth
      book/kubernetes/92_code_of_1_22: book/kubernetes/07_informers
      book/live_cells: book/guides/edit_and_export_the_code
      book/lookup_conditions: book/reference/conditions_and_reasons
      book/lookup_controllers: book/reference/all_52_controllers
      book/lookup_numbers: book/reference/defaults_and_limits
      book/performance: book/reference/performance
      book/reference_cli: book/reference/command_line
      book/reference_json: book/reference/json_output
      book/reference_pytest: book/reference/pytest_plugin
      book/reference_scenario: book/reference/scenario_file
      book/summary: book/kubernetes/20_summary
      book/try_it: book/guides/paste_your_deployment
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
