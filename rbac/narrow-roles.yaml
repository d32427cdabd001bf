# Read-only roles for groups of Portolan commands. Bind each with a ClusterRoleBinding.
# For endpoints, iptables, nftables, trace, dns, resolv-conf, generate
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: portolan-services}
rules:
  - {apiGroups: [crd.projectcalico.org, projectcalico.org], resources: [globalnetworkpolicies, stagednetworkpolicies, stagedglobalnetworkpolicies, stagedkubernetesnetworkpolicies, networksets, globalnetworksets, tiers, hostendpoints, clusterinformations, felixconfigurations, ippools, networkpolicies], verbs: [list]}
  - {apiGroups: [""], resources: [serviceaccounts, services, pods, endpoints, nodes, namespaces], verbs: [list]}
  - {apiGroups: [networking.gke.io], resources: [fqdnnetworkpolicies], verbs: [list]}
  - {apiGroups: [networking.k8s.aws], resources: [applicationnetworkpolicies, clusternetworkpolicies], verbs: [list]}
  - {apiGroups: [security.istio.io], resources: [authorizationpolicies, peerauthentications], verbs: [list]}
  - {apiGroups: [networking.istio.io], resources: [destinationrules, serviceentries, sidecars], verbs: [list]}
  - {apiGroups: [policy.linkerd.io], resources: [servers], verbs: [list]}
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list]}
  - {apiGroups: [networking.k8s.io], resources: [servicecidrs, networkpolicies], verbs: [list]}
  - {apiGroups: [crd.antrea.io], resources: [networkpolicies, clusternetworkpolicies], verbs: [list]}
  - {apiGroups: [policy.networking.k8s.io], resources: [adminnetworkpolicies, baselineadminnetworkpolicies, clusternetworkpolicies], verbs: [list]}
  - {apiGroups: [apps], resources: [deployments, replicasets, daemonsets, statefulsets], verbs: [list]}
  - {apiGroups: [batch], resources: [jobs, cronjobs], verbs: [list]}
  - {apiGroups: [cilium.io], resources: [ciliumnetworkpolicies, ciliumclusterwidenetworkpolicies, ciliumcidrgroups], verbs: [list]}
  - {apiGroups: [""], resources: [configmaps], verbs: [list], resourceNames: [kube-proxy, coredns, coredns-custom, cilium-config, kube-proxy-config, dns-default, rke2-coredns-rke2-coredns, istio, amazon-vpc-cni, antrea-config]}
---
# For policy eval, policy reach, policy matrix, policy diff, policy lint, policy audit, policy trial
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: portolan-policies}
rules:
  - {apiGroups: [crd.projectcalico.org, projectcalico.org], resources: [globalnetworkpolicies, stagednetworkpolicies, stagedglobalnetworkpolicies, stagedkubernetesnetworkpolicies, networksets, globalnetworksets, tiers, hostendpoints, clusterinformations, felixconfigurations, ippools, networkpolicies], verbs: [list]}
  - {apiGroups: [""], resources: [serviceaccounts, services, pods, endpoints, nodes, namespaces], verbs: [list]}
  - {apiGroups: [networking.gke.io], resources: [fqdnnetworkpolicies], verbs: [list]}
  - {apiGroups: [networking.k8s.aws], resources: [applicationnetworkpolicies, clusternetworkpolicies], verbs: [list]}
  - {apiGroups: [security.istio.io], resources: [authorizationpolicies, peerauthentications], verbs: [list]}
  - {apiGroups: [networking.istio.io], resources: [destinationrules, serviceentries, sidecars], verbs: [list]}
  - {apiGroups: [policy.linkerd.io], resources: [servers], verbs: [list]}
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list]}
  - {apiGroups: [networking.k8s.io], resources: [networkpolicies, ingresses], verbs: [list]}
  - {apiGroups: [crd.antrea.io], resources: [networkpolicies, clusternetworkpolicies], verbs: [list]}
  - {apiGroups: [policy.networking.k8s.io], resources: [adminnetworkpolicies, baselineadminnetworkpolicies, clusternetworkpolicies], verbs: [list]}
  - {apiGroups: [apps], resources: [deployments, replicasets, daemonsets, statefulsets], verbs: [list]}
  - {apiGroups: [batch], resources: [jobs, cronjobs], verbs: [list]}
  - {apiGroups: [cilium.io], resources: [ciliumnetworkpolicies, ciliumclusterwidenetworkpolicies, ciliumcidrgroups, ciliumidentities, ciliumendpoints, ciliumnodes, ciliumendpointslices], verbs: [list]}
  - {apiGroups: [portolan.dev, galactic.datumapis.com], resources: [trafficpolicies, trafficpolicybindings, vpcattachments, edgeservices, edgeattachments], verbs: [list]}
  - {apiGroups: [gateway.networking.k8s.io], resources: [httproutes, grpcroutes, tlsroutes, tcproutes, udproutes, referencegrants], verbs: [list]}
  - {apiGroups: [""], resources: [configmaps], verbs: [list], resourceNames: [cilium-config, istio, amazon-vpc-cni, antrea-config]}
---
# For maps, maps diff, path
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: portolan-cilium}
rules:
  - {apiGroups: [crd.projectcalico.org, projectcalico.org], resources: [globalnetworkpolicies, stagednetworkpolicies, stagedglobalnetworkpolicies, stagedkubernetesnetworkpolicies, networksets, globalnetworksets, tiers, hostendpoints, clusterinformations, felixconfigurations, ippools, networkpolicies], verbs: [list]}
  - {apiGroups: [""], resources: [serviceaccounts, services, pods, endpoints, nodes, namespaces], verbs: [list]}
  - {apiGroups: [networking.gke.io], resources: [fqdnnetworkpolicies], verbs: [list]}
  - {apiGroups: [networking.k8s.aws], resources: [applicationnetworkpolicies, clusternetworkpolicies], verbs: [list]}
  - {apiGroups: [security.istio.io], resources: [authorizationpolicies, peerauthentications], verbs: [list]}
  - {apiGroups: [networking.istio.io], resources: [destinationrules, serviceentries, sidecars, virtualservices, gateways], verbs: [list]}
  - {apiGroups: [policy.linkerd.io], resources: [servers], verbs: [list]}
  - {apiGroups: [networking.k8s.io], resources: [ingressclasses, servicecidrs, networkpolicies, ingresses], verbs: [list]}
  - {apiGroups: [gateway.networking.k8s.io], resources: [gatewayclasses, gateways, listenersets, httproutes, grpcroutes, tlsroutes, tcproutes, udproutes, referencegrants], verbs: [list]}
  - {apiGroups: [traefik.io, traefik.containo.us], resources: [ingressroutes, traefikservices, middlewares], verbs: [list]}
  - {apiGroups: [route.openshift.io], resources: [routes], verbs: [list]}
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list]}
  - {apiGroups: [crd.antrea.io], resources: [networkpolicies, clusternetworkpolicies], verbs: [list]}
  - {apiGroups: [policy.networking.k8s.io], resources: [adminnetworkpolicies, baselineadminnetworkpolicies, clusternetworkpolicies], verbs: [list]}
  - {apiGroups: [apps], resources: [deployments, replicasets, daemonsets, statefulsets], verbs: [list]}
  - {apiGroups: [batch], resources: [jobs, cronjobs], verbs: [list]}
  - {apiGroups: [cilium.io], resources: [ciliumnetworkpolicies, ciliumclusterwidenetworkpolicies, ciliumcidrgroups, ciliumidentities, ciliumendpoints, ciliumnodes, ciliumendpointslices, ciliumegressgatewaypolicies, ciliumlocalredirectpolicies], verbs: [list]}
  - {apiGroups: [""], resources: [configmaps], verbs: [list], resourceNames: [kube-proxy, coredns, coredns-custom, cilium-config, ip-masq-agent, kube-proxy-config, canal-config, rke2-canal-config, kube-flannel-cfg, istio, amazon-vpc-cni, antrea-config, dns-default, rke2-coredns-rke2-coredns]}
---
# For policy explain, policy show
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: portolan-traffic}
rules:
  - {apiGroups: [portolan.dev, galactic.datumapis.com], resources: [trafficpolicies, trafficpolicybindings, vpcattachments, edgeservices, edgeattachments], verbs: [list]}
