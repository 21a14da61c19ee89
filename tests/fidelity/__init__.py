"""The measurements of the Fidelity page, most of which compare with real Kubernetes."""
