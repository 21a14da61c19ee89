"""Download, bundle and pack the files that the site serves beside its pages."""
