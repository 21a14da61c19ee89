"""The controllers for PersistentVolumes. See: upstream ``pkg/controller/volume``."""
