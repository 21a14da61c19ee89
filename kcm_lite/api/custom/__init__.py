"""The rules that a CustomResourceDefinition (CRD) sets for its custom resources."""
