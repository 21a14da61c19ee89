"""CertificateSigningRequests. See: kubernetes ``pkg/apis/certificates/validation``."""

from __future__ import annotations

from kcm_lite.api._certificates.csr import validate_request_spec
from kcm_lite.api._rules.notation import Checks, in_spec
from kcm_lite.api.validation.content import is_path_segment

KINDS = {"CertificateSigningRequest": Checks(in_spec(validate_request_spec), name=is_path_segment)}
