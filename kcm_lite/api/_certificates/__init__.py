"""CertificateSigningRequests, and the encodings of keys and certificates."""
