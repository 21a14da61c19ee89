"""The checkers of the book's exercises. `kcm_lite.notebook.answers` runs an answer through one."""
