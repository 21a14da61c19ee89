"""Files that run in a notebook's kernel.

They are run by path, because importing the extension would load Sphinx into the kernel.
"""
