"""PersistentVolumes as the simulated scheduler, kubelets and CSI driver handle them."""
