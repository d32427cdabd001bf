{{- $name := include "portolan.name" . }}
{{- range list "agent" "controller" "broker" }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "portolan.metadata" (list $ .) | nindent 2 }}
{{- if or (ne . "broker") $.Values.broker.readCluster }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  {{- include "portolan.clusterMetadata" (list $ .) | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $name }}-{{ . }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}-{{ . }}, namespace: {{ quote $.Release.Namespace }}}
{{- end }}
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  {{- include "portolan.clusterMetadata" (list . "agent") | nindent 2 }}
rules:
  - {apiGroups: [""], resources: [pods], verbs: [get, list, watch]}
  {{- if .Values.broker.kubernetesAuth }}
  - {apiGroups: [portolan.dev], resources: [brokers], verbs: [report]}
  {{- end }}
  {{- if .Values.agent.capture.enabled }}
  - {apiGroups: [""], resources: [nodes], verbs: [get]}
  - {apiGroups: [apps], resources: [replicasets], verbs: [get]}
  - {apiGroups: [batch], resources: [jobs], verbs: [get]}
  {{- end }}
  {{- if or .Values.enforcement.enabled .Values.enforcement.cleanup }}
  - apiGroups: [portolan.dev]
    resources: [trafficpolicies, trafficpolicybindings, vpcattachments, edgeservices, edgeattachments]
    verbs: [get, list, watch]
  - {apiGroups: [portolan.dev], resources: [trafficpolicybindings/status, vpcattachments/status], verbs: [patch]}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  {{- include "portolan.clusterMetadata" (list . "controller") | nindent 2 }}
rules:
  - {apiGroups: [""], resources: [namespaces, services], verbs: [list, watch]}
  - {apiGroups: [apps], resources: [deployments, statefulsets, daemonsets], verbs: [list, watch]}
  - {apiGroups: [batch], resources: [cronjobs], verbs: [list, watch]}
  {{- if include "portolan.writesEvents" . }}
  - {apiGroups: [""], resources: [events], verbs: [create, patch]}
  {{- end }}
  {{- if .Values.enforcement.enabled }}
  - {apiGroups: [""], resources: [pods], verbs: [list, watch]}
  {{- end }}
  - {apiGroups: [""], resources: [nodes], verbs: [get, list, watch]}
  - apiGroups: [portolan.dev]
    resources: [trafficpolicies, trafficpolicybindings, vpcattachments, edgeservices]
    verbs: [get, list, watch]
  - apiGroups: [portolan.dev]
    resources: [trafficpolicies/status, trafficpolicybindings/status, edgeservices/status]
    verbs: [patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "portolan.metadata" (list . "controller") | nindent 2 }}
rules:
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [portolan-controller], verbs: [get, update]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "portolan.metadata" (list . "controller") | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-controller}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}-controller, namespace: {{ quote .Release.Namespace }}}
---
# Bound to nobody. Grant it in a namespace with a RoleBinding.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  {{- include "portolan.clusterMetadata" (list . "policy-editor") | nindent 2 }}
rules:
  - apiGroups: [portolan.dev]
    resources: [trafficpolicies, trafficpolicybindings, vpcattachments, edgeservices]
    verbs: [get, list, watch, create, update, patch, delete]
{{- if .Values.broker.readCluster }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  {{- include "portolan.clusterMetadata" (list . "broker") | nindent 2 }}
rules:
  - {apiGroups: [""], resources: [services, pods, endpoints, nodes, namespaces], verbs: [list, watch]}
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [kube-proxy, coredns, coredns-custom, cilium-config, ip-masq-agent]
    verbs: [list, watch]
  {{- if .Values.broker.readConfigMaps }}
  # The broker keeps only the hosts and ports in the ConfigMaps that pods use.
  - {apiGroups: [""], resources: [configmaps], verbs: [get]}
  {{- end }}
  # These kinds are for the checks of the network's own health.
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [kube-proxy-config, rke2-coredns-rke2-coredns, dns-default, kube-flannel-cfg, canal-config, rke2-canal-config, amazon-vpc-cni, antrea-config, istio]
    verbs: [list, watch]
  - {apiGroups: [""], resources: [events], verbs: [list, watch]}
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingwebhookconfigurations, mutatingwebhookconfigurations]
    verbs: [list, watch]
  - {apiGroups: [apiregistration.k8s.io], resources: [apiservices], verbs: [list, watch]}
  - {apiGroups: [networking.k8s.io], resources: [ingressclasses], verbs: [list, watch]}
  - {apiGroups: [gateway.networking.k8s.io], resources: [gatewayclasses, gateways, listenersets], verbs: [list, watch]}
  - {apiGroups: [elbv2.k8s.aws], resources: [ingressclassparams], verbs: [list, watch]}
  - {apiGroups: [cert-manager.io], resources: [certificates], verbs: [list, watch]}
  - {apiGroups: [metallb.io], resources: [ipaddresspools, l2advertisements, bgpadvertisements], verbs: [list, watch]}
  - apiGroups: [cilium.io]
    resources: [ciliumloadbalancerippools, ciliuml2announcementpolicies, ciliumbgpadvertisements, ciliumbgppeeringpolicies]
    verbs: [list, watch]
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}
  - {apiGroups: [apps], resources: [deployments, replicasets, daemonsets, statefulsets], verbs: [list, watch]}
  - {apiGroups: [batch], resources: [jobs, cronjobs], verbs: [list, watch]}
  - {apiGroups: [networking.k8s.io], resources: [networkpolicies, servicecidrs, ingresses], verbs: [list, watch]}
  - apiGroups: [gateway.networking.k8s.io]
    resources: [httproutes, grpcroutes, tlsroutes, tcproutes, udproutes, referencegrants]
    verbs: [list, watch]
  # The check of a pull request reads the commits that Flux and Argo CD have deployed. The broker serves none of their values.
  - {apiGroups: [kustomize.toolkit.fluxcd.io], resources: [kustomizations], verbs: [list, watch]}
  - {apiGroups: [helm.toolkit.fluxcd.io], resources: [helmreleases], verbs: [list, watch]}
  - {apiGroups: [argoproj.io], resources: [applications], verbs: [list, watch]}
  # These kinds refer to Services, or decide what a mesh allows.
  - {apiGroups: [traefik.io, traefik.containo.us], resources: [ingressroutes, ingressroutetcps, ingressrouteudps, traefikservices, middlewares], verbs: [list, watch]}
  - {apiGroups: [projectcontour.io], resources: [httpproxies], verbs: [list, watch]}
  - {apiGroups: [route.openshift.io], resources: [routes], verbs: [list, watch]}
  - {apiGroups: [monitoring.coreos.com, azmonitoring.coreos.com], resources: [servicemonitors, podmonitors], verbs: [list, watch]}
  - {apiGroups: [networking.istio.io], resources: [virtualservices, destinationrules, gateways, serviceentries, sidecars], verbs: [list, watch]}
  - {apiGroups: [security.istio.io], resources: [authorizationpolicies, peerauthentications], verbs: [list, watch]}
  - {apiGroups: [policy.linkerd.io], resources: [servers], verbs: [list, watch]}
  - apiGroups: [projectcalico.org, crd.projectcalico.org]
    resources:
      [networkpolicies, globalnetworkpolicies, stagednetworkpolicies, stagedglobalnetworkpolicies,
      stagedkubernetesnetworkpolicies, networksets, globalnetworksets, tiers, hostendpoints, clusterinformations,
      felixconfigurations, ippools]
    verbs: [list, watch]
  # Calico policies can select service accounts by label. They are read only if the cluster runs Calico.
  - {apiGroups: [""], resources: [serviceaccounts], verbs: [list, watch]}
  # Portolan does not evaluate these policies. It reads them to mark the verdicts that they could change.
  - {apiGroups: [crd.antrea.io], resources: [networkpolicies, clusternetworkpolicies], verbs: [list, watch]}
  # Of these, it evaluates the two kinds with rules for DNS names.
  - {apiGroups: [networking.k8s.aws], resources: [clusternetworkpolicies, applicationnetworkpolicies], verbs: [list, watch]}
  - {apiGroups: [networking.gke.io], resources: [fqdnnetworkpolicies], verbs: [list, watch]}
  - apiGroups: [policy.networking.k8s.io]
    resources: [adminnetworkpolicies, baselineadminnetworkpolicies, clusternetworkpolicies]
    verbs: [list, watch]
  - apiGroups: [cilium.io]
    resources:
      - ciliumnetworkpolicies
      - ciliumclusterwidenetworkpolicies
      - ciliumcidrgroups
      - ciliumidentities
      - ciliumendpoints
      - ciliumnodes
      - ciliumendpointslices
      - ciliumegressgatewaypolicies
      - ciliumlocalredirectpolicies
      - ciliumclusterwideenvoyconfigs
      - ciliumenvoyconfigs
    verbs: [list, watch]
  - apiGroups: [portolan.dev, galactic.datumapis.com]
    resources: [trafficpolicies, trafficpolicybindings, vpcattachments, edgeservices, edgeattachments]
    verbs: [list, watch]
{{- end }}
{{- if .Values.broker.kubernetesAuth }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  {{- include "portolan.clusterMetadata" (list . "broker-auth") | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "system:auth-delegator"}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}-broker, namespace: {{ quote .Release.Namespace }}}
---
# The broker checks the pods and addresses that an agent reports.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  {{- include "portolan.clusterMetadata" (list . "broker-claims") | nindent 2 }}
rules:
  - {apiGroups: [""], resources: [pods, nodes], verbs: [get]}
  - {apiGroups: [""], resources: [pods], verbs: [list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  {{- include "portolan.clusterMetadata" (list . "broker-claims") | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $name }}-broker-claims}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}-broker, namespace: {{ quote .Release.Namespace }}}
---
# Bound to nobody. Grant it with a ClusterRoleBinding.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  {{- include "portolan.clusterMetadata" (list . "broker-admin") | nindent 2 }}
rules:
  - {apiGroups: [portolan.dev], resources: [brokers], verbs: [admin]}
{{- end }}
