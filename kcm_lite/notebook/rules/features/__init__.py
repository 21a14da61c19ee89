"""The rules of the features that readers add on page 7, with a module for each."""
