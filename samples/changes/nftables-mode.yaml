# A change for samples/shop: kube-proxy runs in nftables mode.
apiVersion: v1
kind: ConfigMap
metadata: { name: kube-proxy, namespace: kube-system }
data:
  config.conf: |
    mode: nftables
    clusterCIDR: 10.244.0.0/16
