"""Tables of the rules for field values, written in the notation of `rules`.

They complete the field table, and the validators that are written as functions.
"""
