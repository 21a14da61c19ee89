"""Request options, such as paging and field validation, and what depends on the caller."""
