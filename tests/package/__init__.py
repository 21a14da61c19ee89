"""The tests of ``kcm_lite``, with a folder for each subpackage."""
