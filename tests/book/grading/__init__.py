"""What the pages say about the rules of ``check_manager``."""
