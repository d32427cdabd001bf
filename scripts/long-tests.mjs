/**
 * The system tests that only `--all` and `--long` run: long suites of the parts that seldom change.
 * A file that is not listed here runs by default. A pattern can have wildcards only at its end.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from './setup.mjs'

/** The files of which the default suites run only a sample. The long suites run them again, whole. */
export function listSampledTests() {
  return readdirSync(join(root, 'test'), { recursive: true })
    .map((path) => `test/${path.replaceAll('\\', '/')}`)
    .filter((path) => path.endsWith('.test.ts') && readFileSync(join(root, path), 'utf8').includes("support/variants'"))
}

/** Pure tests with random or recorded input, which run in the background. */
export const longBackgroundTests = [
  'src/diagnosis/service/compare/drift.property.test.ts',
  'src/diagnosis/verdict/conclude.property.test.ts',
  'src/diagnosis/verdict/one-answer.property.test.ts',
  'src/enforce/bpf/traffic-policy/evaluators.property.test.ts',
  'src/enforce/bpf/traffic-policy/lint.property.test.ts',
  'src/enforce/bpf/traffic-policy/snapshot.property.test.ts',
  'src/enforce/plans/condition.property.test.ts',
  'src/network/cilium/path/find-path.property.test.ts',
  'src/network/cilium/policy/map/policy-map.property.test.ts',
  'src/network/cilium/policy/semantics.property.test.ts',
  'src/network/kube-proxy/iptables/render-iptables.property.test.ts',
  'src/network/kube-proxy/nftables/render-nftables.property.test.ts',
  'src/network/kube-proxy/path/engines.property.test.ts',
  'src/network/netfilter/nftables/parse/parse-list.property.test.ts',
  'src/network/netfilter/trace/engines.property.test.ts',
  'src/network/netfilter/trace/outcomes/conditions.property.test.ts',
  'src/network/netfilter/trace/unknown-source.property.test.ts',
  'src/network/policy/evaluate/evaluate.property.test.ts',
  'src/network/policy/matrix/matrix.property.test.ts',
  'src/network/policy/matrix/tiers.property.test.ts',
  'src/network/services/endpointslices/build-endpoint-slices.property.test.ts',
  'src/objects/manifests/robustness.property.test.ts',
  'src/policies/generate/generate.property.test.ts',
  'src/policies/generate/generator-selectors.property.test.ts',
  'src/policies/generate/next-release.property.test.ts',
  'src/query/builder/review-policy.property.test.ts',
  'src/query/symptom/line-time.property.test.ts',
  'src/query/verdicts.property.test.ts',
  'test/check/commands-agree.test.ts',
  'test/check/recorded-plugins.test.ts',
  'test/review/address-sequences.property.test.ts',
  'test/review/compiled-company.test.ts',
  'test/review/line-sequences.property.test.ts',
  'test/review/long-simulation.property.test.ts',
  'test/review/sequences.property.test.ts',
  // The simulation, a sample of which runs by default, tests the same parts of the review.
  'test/review/commands-agree.property.test.ts',
  'test/review/reach-agrees.property.test.ts',
  'test/review/review-history.property.test.ts',
  'test/review/review-merges.property.test.ts',
  'test/review/review.property.test.ts',
]

/** Tests that need the kernel, the lab, a database, a browser or a process of their own. */
export const longSystemTests = [
  // Enforcement, and the packet models against Linux
  'test/kernel/agent/**',
  'test/kernel/cilium-maps.test.ts',
  'test/kernel/datapath/**',
  'test/kernel/dns/**',
  'test/kernel/harness/**',
  'test/kernel/netfilter/**',
  'test/kernel/node-state.test.ts',
  'test/kernel/paths/**',
  'test/kernel/policy/**',
  'test/lab/drift.test.ts',
  'test/lab/enforcement.test.ts',
  'test/lab/kube-proxy.test.ts',
  'test/lab/node-state.test.ts',
  'test/lab/routes.test.ts',

  // Windows, arm64 and the shells
  'test/lab/systems/**',

  // The Kubernetes client
  'test/cluster/api-errors.test.ts',
  'test/cluster/auth-provider.test.ts',
  'test/cluster/choose-cluster.test.ts',
  'test/cluster/hostile-kubeconfig.test.ts',
  'test/cluster/hostile-proxy.test.ts',
  'test/cluster/hostile-server.test.ts',
  'test/cluster/hubble-mesh.test.ts',
  'test/cluster/hubble-stream.test.ts',
  'test/cluster/large-cluster.test.ts',
  'test/cluster/narrow-read.test.ts',
  'test/cluster/probe-limits.test.ts',
  'test/cluster/read-logs.test.ts',
  'test/lab/broker-access.test.ts',
  'test/lab/cluster/**',
  'test/lab/informer.test.ts',
  'test/lab/inputs.test.ts',

  // Diagnosis
  'test/browser/explain.test.ts',
  'test/lab/alerts.test.ts',
  'test/lab/busybox-probe.test.ts',
  'test/lab/capture/incidents.test.ts',
  'test/lab/check-live.test.ts',
  'test/lab/incidents.test.ts',
  'test/lab/programs/**',
  'test/lab/query.test.ts',
  'test/lab/ui.test.ts',

  // Repositories: rendering, `check`, and the review of rarer layouts
  'test/lab/check-repository.test.ts',
  'test/lab/pull-requests.test.ts',
  'test/lab/repository-changes.test.ts',
  'test/lab/repository-commands.test.ts',
  'test/lab/repository-downloads.test.ts',
  'test/lab/repository-map.test.ts',
  'test/lab/repository-rendering.test.ts',
  'test/lab/review-alternatives.test.ts',
  'test/lab/review-charts.test.ts',
  'test/lab/review-cluster-simulation.test.ts',
  'test/lab/review-evidence.test.ts',
  'test/lab/review-operated.test.ts',
  'test/lab/review-overlay-simulation.test.ts',
  'test/lab/untrusted-repository.test.ts',

  // Capture and storage under faults, and in every variant
  'test/broker/crash.test.ts',
  'test/broker/long-run.test.ts',
  'test/broker/postgres-faults.test.ts',
  'test/lab/capture/coverage.test.ts',
  'test/lab/capture/faults.test.ts',
  'test/lab/capture/full-volume.test.ts',
  'test/lab/capture/hubble-relay.test.ts',
  'test/lab/capture/traffic.test.ts',
  'test/lab/record-running.test.ts',
  'test/store/power-cut.test.ts',
  'test/store/server-faults.test.ts',
  'test/store/stuck-database.test.ts',
  'test/store/sums.property.test.ts',

  // The map of large clusters
  'test/browser/huge-map.test.ts',
  'test/browser/large-demo.test.ts',
  'test/browser/real-map.test.ts',

  // `record` and `policy verify` under admission rules, and with faulty nodes
  'test/lab/record-rules.test.ts',
  'test/lab/verify-rules.test.ts',

  // `policy apply` under fast clients. The same steps run on an API server by default.
  'test/lab/apply-traffic.test.ts',

  // The image under a real kubelet, upgrades of the chart, and the lab itself
  'test/lab/chart-upgrade.test.ts',
  'test/lab/enforcer/**',
  'test/lab/image.test.ts',
  'test/lab/lab.test.ts',
]
