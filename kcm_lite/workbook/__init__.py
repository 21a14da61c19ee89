"""The cells of the book's first part, and the package that they assemble into.

The exporter, the Jupyter kernel and the site share this code. It imports no generated module, so
that the exporter can repair a broken one.
"""
