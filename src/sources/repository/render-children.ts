/**
 * Renders a large kustomization that only lists others, one child at a time. Kustomize's time grows faster than its
 * input, and the cache then has each child that an edit has not touched.
 */

import { groupBy } from '#base/group-by'
import { recordOf } from '#base/json'
import type { ParsedText } from '#objects/manifests/parse-text'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { dirname, relative } from '#system/paths'
import { mapOnCores } from '../map-on-cores'
import type { RepositoryLayout } from './find-units'
import { type LocalContents, pathFrom } from './read-kustomizations'
import { identityOf, type ListedTree, onlyLists, readListed } from './read-listed'
import { listAt } from './targets'

type KustomizationSpecs = LocalContents['kustomizations']

/** Entries of the root's `resources`. `canRename` is set if one of their kustomizations does more than list resources. */
type ChildOfList = { readonly entries: readonly string[]; readonly canRename: boolean }
type RenderedChild = ChildOfList & { readonly text: ParsedText }

/** Below this number of files, one process is faster than one for each child. */
const minFiles = 200

/** Two generators of one name are duplicates too, although each has got another hash alone. */
const generatedHash = /-[a-z\d]{10}$/

/** Kustomize passes these up to the root, so they can change the objects of a sibling. */
const sharedFields = ['vars', 'configurations', 'crds', 'openapi']

/**
 * Returns undefined if the kustomization must be rendered whole. That includes every failure, so that the message is
 * Kustomize's own. `render` gets the kustomizations with only some resources in the root.
 */
export async function renderByChildren(
  root: string,
  { kustomizations: specs, resources, removed }: LocalContents,
  { layout, read }: Omit<ListedTree, 'specs'>,
  render: (specs: KustomizationSpecs) => Promise<ParsedText | undefined>,
): Promise<ParsedText | undefined> {
  const isShared = [...specs.values()].some((spec) =>
    Object.keys(spec).some((field) => sharedFields.includes(field.toLowerCase())),
  )
  const isSplittable = onlyLists(specs.get(root)) && !removed.some(({ file }) => onlyLists(specs.get(file)))
  if (resources.length < minFiles || isShared || !isSplittable) return undefined
  const children = childrenOf(root, specs, layout)
  if (children.length < 2) return undefined

  const renderTogether = (some: readonly ChildOfList[]): Promise<ParsedText | undefined> =>
    render(new Map([...specs, [root, { resources: some.flatMap(({ entries }) => entries) }]]))
  const results = await mapOnCores(children, async (child) => ({
    ...child,
    text: (await readListed(root, child.entries, { specs, layout, read })) ?? (await renderTogether([child])),
  }))
  const rendered = results.flatMap(({ text, ...child }) => (text === undefined ? [] : { ...child, text }))
  if (rendered.length < children.length) return undefined

  const linked = linkedChildren(rendered)
  const joined = linked.length === 0 ? undefined : await renderTogether(linked)
  if (linked.length > 0 && joined === undefined) return undefined
  const texts = [
    ...rendered.flatMap((child) => (linked.includes(child) ? [] : child.text)),
    ...(joined ? [joined] : []),
  ]
  return {
    value: texts.flatMap(({ value }) => value),
    findings: texts.flatMap(({ findings }) => findings),
    gaps: texts.flatMap(({ gaps = [] }) => gaps),
  }
}

/** The root's own files are one child. A child that only lists further kustomizations stands for those. */
function childrenOf(root: string, specs: KustomizationSpecs, layout: RepositoryLayout): readonly ChildOfList[] {
  const entriesOf = (file: string): readonly { readonly entry: string; readonly base: string | undefined }[] =>
    listAt(specs.get(file), 'resources').map((entry) => ({
      entry: String(entry),
      base: layout.fileAt(pathFrom(file, String(entry))),
    }))
  const expand = (file: string, above: readonly string[]): readonly ChildOfList[] => {
    const bases = entriesOf(file).map(({ base }) => base)
    const isList = onlyLists(specs.get(file)) && !bases.includes(undefined) && !above.includes(file)
    if (isList) return bases.flatMap((base) => (base === undefined ? [] : expand(base, [...above, file])))
    const own = [file, ...layout.includesOf(file)].filter((path) => specs.has(path))
    return [
      { entries: [relative(dirname(root), dirname(file))], canRename: !own.every((one) => onlyLists(specs.get(one))) },
    ]
  }
  const listed = entriesOf(root)
  const files = listed.flatMap(({ entry, base }) => (base === undefined ? entry : []))
  return [
    ...(files.length === 0 ? [] : [{ entries: files, canRename: false }]),
    ...listed.flatMap(({ base }) => (base === undefined ? [] : expand(base, [root]))),
  ]
}

/**
 * Returns the children that Kustomize must see together: it refuses an object that two of them have,
 * and it corrects a reference to an object that a sibling has generated, renamed or moved.
 */
function linkedChildren(children: readonly RenderedChild[]): readonly RenderedChild[] {
  const objects = children.flatMap((child) =>
    child.text.value.map((object) => ({ child, ...identityOf(object), object })),
  )
  const linked = new Set<RenderedChild>()
  const link = (members: readonly { readonly child: RenderedChild }[]): void => {
    const own = new Set(members.map(({ child }) => child))
    if (own.size > 1) for (const child of own) linked.add(child)
  }
  const byId = groupBy(
    objects,
    ({ kind, namespace, name }) => `${kind} ${namespace} ${name.replace(generatedHash, '')}`,
  )
  for (const same of byId.values()) link(same)

  const renamed = objects.filter(({ child, kind }) => child.canRename && kind !== 'Namespace')
  const byNamespace = groupBy(renamed, ({ namespace }) => namespace)
  for (const referrer of objects) {
    // Only an object without a namespace, or a RoleBinding, can refer to another namespace.
    const isWide = referrer.namespace === 'default' || referrer.kind === 'RoleBinding'
    const reachable = (isWide ? renamed : (byNamespace.get(referrer.namespace) ?? [])).filter(
      ({ child }) => child !== referrer.child,
    )
    const names = reachable.length === 0 ? [] : referencesOf(referrer.object)
    link([referrer, ...reachable.filter(({ name }) => names.some((former) => name.includes(former)))])
  }
  return children.filter((child) => linked.has(child))
}

/** The values of the fields in which Kustomize corrects a name, such as `configMapRef.name` and `serviceName`. */
function referencesOf({ value: { metadata, ...rest } }: RawObject): readonly string[] {
  const names = Object.values(recordOf(recordOf(metadata).annotations)).map(String)
  JSON.stringify(rest, (key, one: unknown) => {
    if (/names?$/i.test(key)) names.push(...[one].flat().filter((text) => typeof text === 'string'))
    return one
  })
  return names.filter((name) => name !== '')
}
