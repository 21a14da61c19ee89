"""The first part as one document: an EPUB, and a PDF that is printed from the same pages."""
