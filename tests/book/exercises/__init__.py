"""The exercises' checkers accept correct answers, and explain mistakes."""
