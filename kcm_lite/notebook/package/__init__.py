"""Import the reader's exported cells as the package ``my_manager``. Start with `loading`.

``kcm_lite.workbook`` assembles the cells into the text of modules, and this folder runs that text.
"""
