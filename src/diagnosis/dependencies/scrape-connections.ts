/** The connections that `prometheus.io/scrape` declares, from each Prometheus of the input that follows the annotation. */
import { memoize } from '#base/memoize'
import { type AnnotationScrape, annotatedKinds, parseAnnotationScrapes } from '#objects/model/annotation-scrapes'
import type { Cluster, ConfigMap } from '#objects/model/cluster'
import { selectedPods } from '#objects/model/cluster-index'
import type { Meta } from '#objects/model/meta'
import { declaredPorts, type Pod, resolvePort } from '#objects/model/pod'
import { type DeclaredConnection, isPrometheus, onePerWorkload } from './declared-connections'
import type { Dependency } from './dependency'
import { isScaledToZero, type PodSet, podOfSet, podSetsOf } from './pod-sets'

type Target = { readonly kind: AnnotationScrape['kind']; readonly from: Meta; readonly pod: Pod; readonly port: number }

const scrapeAnnotation = 'prometheus.io/scrape'

export function scrapeConnections(cluster: Cluster): readonly DeclaredConnection[] {
  const targets = [...podTargets(cluster), ...serviceTargets(cluster)]
  if (targets.length === 0) return []
  return [...podSetsOf(cluster).values()].flatMap((workload) => {
    const scrapes = scrapesOf(cluster, workload)
    if (scrapes.length === 0) return []
    return targets
      .filter((target) => !workload.pods.includes(target.pod) && scrapes.some((one) => covers(one, workload, target)))
      .map((target) => connectionOf(workload, target))
  })
}

function covers({ kind, namespace }: AnnotationScrape, prometheus: PodSet, target: Target): boolean {
  const watched = namespace === '.' ? prometheus.meta.namespace : namespace
  return kind === target.kind && (watched === '*' || watched === target.from.namespace)
}

const configurationsIn = memoize(({ data }: ConfigMap) =>
  Object.values(data)
    .map(parseAnnotationScrapes)
    .filter((scrapes) => scrapes !== undefined),
)

/** The configuration decides if the input has it. The Prometheus Operator writes one that ignores the annotation. */
function scrapesOf({ configMaps }: Cluster, workload: PodSet): readonly AnnotationScrape[] {
  const { meta, settings, template } = workload
  if (isScaledToZero(workload)) return []
  const configurations = (settings?.configMaps ?? []).flatMap(({ name, isMounted, isSecret }) => {
    const mounted = isMounted && !isSecret ? configMaps.get(`${meta.namespace}/${name}`) : undefined
    return mounted === undefined ? [] : configurationsIn(mounted)
  })
  const isOfOperator =
    template.labels['app.kubernetes.io/managed-by'] === 'prometheus-operator' ||
    'operator.prometheus.io/name' in template.labels
  if (configurations.length > 0 || isOfOperator || !isPrometheus(template.labels)) return configurations.flat()
  return annotatedKinds.map((kind) => ({ kind, namespace: '*' }))
}

function podTargets(cluster: Cluster): readonly Target[] {
  return onePerWorkload(cluster, [...cluster.pods.values()].filter(isAnnotated)).flatMap((pod) => {
    const declared = declaredPorts(pod).flatMap(({ protocol, containerPort }) =>
      protocol === 'TCP' ? containerPort : [],
    )
    return scrapedPorts(pod.meta, declared).map((port): Target => ({ kind: 'pod', from: pod.meta, pod, port }))
  })
}

/** Prometheus connects to each endpoint, and not to the ClusterIP. */
function serviceTargets(cluster: Cluster): readonly Target[] {
  return [...cluster.services.values()].filter(isAnnotated).flatMap((service) =>
    onePerWorkload(cluster, selectedPods(cluster, service)).flatMap((pod) => {
      const declared = service.ports
        .filter(({ protocol }) => protocol === 'TCP')
        .flatMap(({ targetPort }) => resolvePort(pod, targetPort) ?? [])
      return scrapedPorts(service.meta, declared).map(
        (port): Target => ({ kind: 'service', from: service.meta, pod, port }),
      )
    }),
  )
}

function isAnnotated({ meta }: { readonly meta: Meta }): boolean {
  return meta.annotations[scrapeAnnotation] === 'true'
}

/** Without a number in the annotation, each declared port is a target. */
function scrapedPorts({ annotations }: Meta, declared: readonly number[]): readonly number[] {
  const written = annotations['prometheus.io/port'] ?? ''
  const ports = /^\d+$/.test(written) ? [Number(written)] : [...new Set(declared)]
  return ports.filter((port) => port > 0 && port <= 65_535)
}

function connectionOf(prometheus: PodSet, { from, pod, port }: Target): DeclaredConnection {
  const dependency: Dependency = { client: { kind: 'scraper' }, from, path: scrapeAnnotation, target: pod.meta.name }
  return {
    caller: { kind: 'scraper', pods: [podOfSet(prometheus)], service: undefined },
    callee: { kind: 'pod', pod },
    protocol: 'TCP',
    port,
    resolution: { dependency, outcome: { kind: 'ok' }, stage: 'pods' },
  }
}
