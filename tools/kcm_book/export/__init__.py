"""The steps of ``tools/export.py``. ``tools/style.py`` checks that they have nothing to do."""
