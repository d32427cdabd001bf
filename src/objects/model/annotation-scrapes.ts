/** Finds the jobs of a Prometheus configuration that follow the annotation `prometheus.io/scrape`. */
import { load } from 'js-yaml'
import { undefinedOnError } from '#base/failure'
import { recordOf, recordsIn } from '#base/json'

export const annotatedKinds = ['pod', 'service'] as const

/** `namespace` is `*` for all, and `.` for that of Prometheus. */
export type AnnotationScrape = { readonly kind: (typeof annotatedKinds)[number]; readonly namespace: string }

const summaryPrefix = '# annotation scrapes:'
/** A job that also filters by one of these is for particular workloads, so the annotation alone does not make a target. */
const narrowingLabel = /^__meta_kubernetes_(?:namespace$|(?:pod|service)_(?:label|name$))/

/** Reads a file or its summary. Undefined if it is not a Prometheus configuration. */
export function parseAnnotationScrapes(text: string): readonly AnnotationScrape[] | undefined {
  if (text.startsWith(summaryPrefix)) return parseSummary(text.split('\n', 1)[0] ?? '')
  if (!/^scrape_configs:/m.test(text)) return undefined
  const config = undefinedOnError(() => load(text))
  return config === undefined ? undefined : distinctRecords(recordOf(config).scrape_configs).flatMap(scrapesOfJob)
}

/** The first line of a reduced file. An archive cannot keep the jobs themselves, because they can have credentials. */
export function printAnnotationScrapes(scrapes: readonly AnnotationScrape[]): string {
  return [summaryPrefix, ...new Set(scrapes.map(({ kind, namespace }) => `${kind}/${namespace}`))].join(' ')
}

function parseSummary(line: string): readonly AnnotationScrape[] {
  return line.split(' ').flatMap((word) => {
    const [written, namespace = ''] = word.split('/')
    return annotatedKinds.filter((kind) => kind === written).map((kind) => ({ kind, namespace }))
  })
}

function scrapesOfJob(job: Readonly<Record<string, unknown>>): readonly AnnotationScrape[] {
  const required = distinctRecords(job.relabel_configs).flatMap((rule) =>
    rule.action === 'keep' ? rule.source_labels : [],
  )
  if (required.some((label) => typeof label === 'string' && narrowingLabel.test(label))) return []
  const kinds = annotatedKinds.filter((kind) =>
    required.includes(`__meta_kubernetes_${kind}_annotation_prometheus_io_scrape`),
  )
  const namespaces = distinctRecords(job.kubernetes_sd_configs).flatMap((discovery) => {
    const { names, own_namespace: hasOwn } = recordOf(discovery.namespaces)
    const listed = [names, hasOwn === true && '.'].flat().filter((name) => typeof name === 'string')
    return listed.length === 0 ? ['*'] : listed.filter((name) => /^(?:[a-z\d-]+|\.)$/.test(name))
  })
  return kinds.flatMap((kind) => [...new Set(namespaces)].map((namespace) => ({ kind, namespace })))
}

/** YAML aliases can repeat one entry many times. */
function distinctRecords(list: unknown): readonly Readonly<Record<string, unknown>>[] {
  return [...new Set(recordsIn(list))]
}
