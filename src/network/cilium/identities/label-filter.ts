/**
 * Selects the identity-relevant labels. Mirrors pkg/labelsfilter, Cilium 1.16 to 1.19. A label is excluded if a `!`
 * pattern matches, unless an include pattern matches more of it than the shortest exclusion. Configuring any include
 * pattern excludes all labels that match none.
 */
import { getOrAdd } from '#base/get-or-add'
import { compileGoRegexp, type GoRegexp } from '#base/go-regexp'
import { type CiliumVersion, ciliumSupports, defaultCiliumVersion } from '#objects/model/cilium-version'
import type { Label } from './label'

type Pattern = { readonly source: string; readonly regexp: GoRegexp; readonly isExcluding: boolean }

export type LabelFilter = {
  readonly patterns: readonly Pattern[]
  readonly keepsOthers: boolean
  /** Cached by `source:key`, because a cluster has few keys and many labels. */
  readonly known: Map<string, boolean>
}

function defaultsOf(version: CiliumVersion): readonly string[] {
  return [
    'reserved:.*',
    String.raw`io\.kubernetes\.pod\.namespace`,
    String.raw`io\.cilium\.k8s\.namespace\.labels`,
    String.raw`app\.kubernetes\.io`,
    String.raw`io\.cilium\.k8s\.policy\.cluster`,
    ...(ciliumSupports(version, 'serviceAccountAlwaysInIdentity')
      ? [String.raw`io\.cilium\.k8s\.policy\.serviceaccount`]
      : []),
    String.raw`!io\.kubernetes`,
    String.raw`!kubernetes\.io`,
    String.raw`!statefulset\.kubernetes\.io/pod-name`,
    String.raw`!apps\.kubernetes\.io/pod-index`,
    String.raw`!batch\.kubernetes\.io/job-completion-index`,
    String.raw`!batch\.kubernetes\.io/controller-uid`,
    // The documentation omits the leading `.*`, but the source of every release has it.
    String.raw`!.*beta\.kubernetes\.io`,
    String.raw`!k8s\.io`,
    '!pod-template-generation',
    '!pod-template-hash',
    '!controller-revision-hash',
    '!annotation.*',
    '!controller-uid',
    '!etcd_node',
    // Since Kubernetes 1.35, pods inherit their node's topology labels.
    ...(ciliumSupports(version, 'topologyLabelsFiltered') ? [String.raw`!topology\.kubernetes\.io`] : []),
  ]
}

/**
 * `configured` is the `labels` option: space-separated patterns, with any `!` after the source (`k8s:!job`). Invalid
 * regular expressions are ignored.
 */
export function parseLabelFilter(configured = '', version: CiliumVersion = defaultCiliumVersion): LabelFilter {
  const own = configured
    .split(/\s+/)
    .filter((text) => text !== '')
    .flatMap((text) => parsePattern(text) ?? [])
  return {
    patterns: [...defaultsOf(version).flatMap((text) => parsePattern(text) ?? []), ...own],
    keepsOthers: own.every((pattern) => pattern.isExcluding),
    known: new Map(),
  }
}

export function isIdentityLabel({ source, key }: Label, filter: LabelFilter): boolean {
  const text = `${source}:${key}`
  return getOrAdd(filter.known, text, () => hasPatterns(source, key, filter))
}

function hasPatterns(source: string, key: string, { patterns, keepsOthers }: LabelFilter): boolean {
  let kept = 0
  let leftOut = 0
  for (const pattern of patterns) {
    if (pattern.source !== '' && pattern.source !== source) continue
    const length = pattern.regexp.exec(key)?.groups[0]?.length ?? 0
    if (length === 0) continue
    if (!pattern.isExcluding) kept = Math.max(kept, length)
    else leftOut = leftOut === 0 ? length : Math.min(leftOut, length)
  }
  return (keepsOthers && leftOut === 0) || kept > leftOut
}

/** The source is compared literally, so `any` matches no label. */
function parsePattern(text: string): Pattern | undefined {
  const colon = text.indexOf(':')
  const source = text.slice(0, Math.max(colon, 0))
  const rest = text.slice(colon + 1)
  const isExcluding = rest.startsWith('!')
  if (rest === '') return undefined
  const regexp = compileGoRegexp(`^(?:${isExcluding ? rest.slice(1) : rest})`)
  return regexp && { source, regexp, isExcluding }
}
