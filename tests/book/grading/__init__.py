"""The rules of ``check_manager``, and ``kcm-lite check-notebooks``."""
