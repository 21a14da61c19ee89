"""Server-side apply, and the record of field ownership."""
