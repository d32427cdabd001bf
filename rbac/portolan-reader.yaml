# Lets every Portolan command read a cluster. It allows no Secrets and no changes.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: portolan-reader}
rules:
  - {apiGroups: [crd.projectcalico.org, projectcalico.org], resources: [globalnetworkpolicies, stagednetworkpolicies, stagedglobalnetworkpolicies, stagedkubernetesnetworkpolicies, networksets, globalnetworksets, tiers, hostendpoints, clusterinformations, felixconfigurations, ippools, networkpolicies], verbs: [list]}
  - {apiGroups: [""], resources: [serviceaccounts, events, services, pods, endpoints, nodes, namespaces], verbs: [list]}
  - {apiGroups: [networking.gke.io], resources: [fqdnnetworkpolicies], verbs: [list]}
  - {apiGroups: [networking.k8s.aws], resources: [applicationnetworkpolicies, clusternetworkpolicies], verbs: [list]}
  - {apiGroups: [security.istio.io], resources: [authorizationpolicies, peerauthentications], verbs: [list]}
  - {apiGroups: [networking.istio.io], resources: [destinationrules, serviceentries, sidecars, virtualservices, gateways], verbs: [list]}
  - {apiGroups: [policy.linkerd.io], resources: [servers], verbs: [list]}
  - {apiGroups: [gateway.networking.k8s.io], resources: [gateways, gatewayclasses, listenersets, httproutes, grpcroutes, tlsroutes, tcproutes, udproutes, referencegrants], verbs: [list]}
  - {apiGroups: [networking.k8s.io], resources: [ingressclasses, servicecidrs, networkpolicies, ingresses], verbs: [list]}
  - {apiGroups: [traefik.io, traefik.containo.us], resources: [ingressroutes, ingressroutetcps, ingressrouteudps, traefikservices, middlewares], verbs: [list]}
  - {apiGroups: [projectcontour.io], resources: [httpproxies], verbs: [list]}
  - {apiGroups: [route.openshift.io], resources: [routes], verbs: [list]}
  - {apiGroups: [admissionregistration.k8s.io], resources: [validatingwebhookconfigurations, mutatingwebhookconfigurations], verbs: [list]}
  - {apiGroups: [apiregistration.k8s.io], resources: [apiservices], verbs: [list]}
  - {apiGroups: [monitoring.coreos.com, azmonitoring.coreos.com], resources: [servicemonitors, podmonitors], verbs: [list]}
  - {apiGroups: [elbv2.k8s.aws], resources: [ingressclassparams], verbs: [list]}
  - {apiGroups: [cert-manager.io], resources: [certificates], verbs: [list]}
  - {apiGroups: [metallb.io], resources: [ipaddresspools, l2advertisements, bgpadvertisements], verbs: [list]}
  - {apiGroups: [cilium.io], resources: [ciliumloadbalancerippools, ciliuml2announcementpolicies, ciliumbgpadvertisements, ciliumbgppeeringpolicies, ciliumnetworkpolicies, ciliumclusterwidenetworkpolicies, ciliumcidrgroups, ciliumidentities, ciliumendpoints, ciliumnodes, ciliumendpointslices, ciliumegressgatewaypolicies, ciliumlocalredirectpolicies], verbs: [list]}
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list]}
  - {apiGroups: [crd.antrea.io], resources: [networkpolicies, clusternetworkpolicies], verbs: [list]}
  - {apiGroups: [policy.networking.k8s.io], resources: [adminnetworkpolicies, baselineadminnetworkpolicies, clusternetworkpolicies], verbs: [list]}
  - {apiGroups: [apps], resources: [deployments, replicasets, daemonsets, statefulsets], verbs: [list]}
  - {apiGroups: [batch], resources: [jobs, cronjobs], verbs: [list]}
  - {apiGroups: [portolan.dev, galactic.datumapis.com], resources: [trafficpolicies, trafficpolicybindings, vpcattachments, edgeservices, edgeattachments], verbs: [list]}
  - {apiGroups: [""], resources: [configmaps], verbs: [list], resourceNames: [kube-proxy, coredns, coredns-custom, cilium-config, ip-masq-agent, istio, amazon-vpc-cni, antrea-config, kube-proxy-config, canal-config, rke2-canal-config, kube-flannel-cfg, dns-default, rke2-coredns-rke2-coredns]}
  # policy review --base reads the commits that Flux and Argo CD have deployed. Without these rules, it renders everything.
  - {apiGroups: [kustomize.toolkit.fluxcd.io], resources: [kustomizations], verbs: [list]}
  - {apiGroups: [helm.toolkit.fluxcd.io], resources: [helmreleases], verbs: [list]}
  - {apiGroups: [argoproj.io], resources: [applications], verbs: [list]}
  # check and explain read the addresses in the ConfigMaps that pods use. Without this rule, they list those as not checked.
  - {apiGroups: [""], resources: [configmaps], verbs: [get]}
  # They also read recent logs, which can hold secrets. Without this rule, they say that logs were not read.
  - {apiGroups: [""], resources: [pods/log], verbs: [get]}
