/**
 * Shows that files are valid, without parsing each. The shape of a file is its text with a placeholder for each valid name.
 * Most files share their shape with many others, and the usual parsers read each shape once.
 */

import { undefinedOnError } from '#base/failure'
import { getOrAdd } from '#base/get-or-add'
import { parseManifestText } from '#objects/manifests/parse-text'
import { parsePolicyFiles } from '#policies/files/policy-files'
import { isNetworkPolicy, namespaceOf } from '#policies/files/policy-manifest'
import { accessFormat, parseAccessFile } from '#policies/store/access-file'
import { parseDecisions } from '#policies/store/decisions-text'
import type { FolderLines } from './related-folders'

export type ShapeCheck = {
  /** True if each text is one valid policy of the namespace, and no two have the same name. */
  readonly arePoliciesOf: (namespace: string, texts: readonly string[]) => boolean
  /** True if both files are valid, and have the lines of only the folder's namespace. */
  readonly areLinesOfFolder: (folder: FolderLines) => boolean
}

/** The placeholder for the folder's namespace. No other text may have it. */
const own = 'namespace-of-the-folder'

/** A DNS label, which is valid as any name and as the value of a label. YAML reads some words as other types. */
const name = '(?!(?:true|false|null|yes|no|on|off|y|n)(?![a-z\\d-]))[a-z](?:[a-z\\d-]{0,61}[a-z\\d])?'

/** Aliases can exhaust the memory, and a reader refuses the other characters. */
const unusualText = new RegExp(`&\\S|[\\0\\ufffd]|\\r[^\\n]|${own}`)

export function createShapeCheck(): ShapeCheck {
  const [policies, accesses, decisionTexts] = [isPolicy, isAccess, isDecisions].map(oncePerText) as [Test, Test, Test]
  return {
    arePoliciesOf: (namespace, texts) =>
      new Set(texts.map((text) => nameLine.exec(text)?.[1])).size === texts.length &&
      texts.every((text) => !unusualText.test(text) && policies(shapeOfPolicy(text, namespace))),
    areLinesOfFolder: ({ name: namespace, access = '', decisions = '' }) =>
      !unusualText.test(access) && accesses(shapeOfAccess(access, namespace)) && decisionTexts(decisions),
  }
}

type Test = (text: string) => boolean

/** A test that throws has failed. */
function oncePerText(test: Test): Test {
  const known = new Map<string, boolean>()
  return (text) => getOrAdd(known, text, () => undefinedOnError(() => test(text)) === true)
}

const nameLine = new RegExp(`^ {2}name: (${name})$`, 'm')
const labelValue = new RegExp(`(matchLabels: \\{[\\w./-]+: |portolan\\.dev/workload: \\w+/)${name}(?=[,}])`, 'g')

/** Without quotes and brackets, the text after `#` cannot end a string or a collection, even if it is not a comment. */
const plainComment = /(^| )# [\w ./:,*=>→()-]*(?:\[review [\da-f]+\][\w ./:,()-]*)?$/gm

function shapeOfPolicy(text: string, namespace: string): string {
  return text
    .replace(plainComment, '$1#')
    .replace(nameLine, '  name: name-of-the-policy')
    .replace(/^( {2}namespace: )([a-z][a-z\d-]*)$/m, (line, key, value) => (value === namespace ? key + own : line))
    .replace(labelValue, '$1x')
    .replace(/\{port: [1-9]\d{0,3}, protocol: TCP\}/g, '{port: 1, protocol: TCP}')
}

function isPolicy(shape: string): boolean {
  const parsed = parseManifestText(shape, 'policy.yaml')
  const [object, second] = parsed.value
  if (object === undefined || second !== undefined || !isNetworkPolicy(object) || namespaceOf(object) !== own)
    return false
  const { manifests } = parsePolicyFiles(new Map([['policy.yaml', shape]]), own, '', undefined, 'own')
  return [...manifests.keys()].some((key) => key.endsWith('/name-of-the-policy'))
}

const workloadName = new RegExp(`(?<= )(${name})/${name}(?=[ :]|$)`, 'gm')
const lastLabel = new RegExp(`^(workload \\S+ \\w+ [\\w./-]+=)${name}$`, 'gm')

/** The order and the repetition of the lines have no meaning. */
function shapeOfAccess(text: string, namespace: string): string {
  const shape = text
    .replace(workloadName, (_, first) => (first === namespace ? `${own}/x` : 'other/x'))
    .replace(lastLabel, '$1x')
    .replace(/(?<= date=)20\d\d-(?:0[1-9]|1[0-2])-(?:0[1-9]|1\d|2[0-8])(?= |$)/gm, '2027-01-01')
    .replace(/^namespace (\S+)/gm, (line, value) => (value === namespace ? `namespace ${own}` : line))
  return [...new Set(shape.split('\n'))].sort().join('\n')
}

function isAccess(shape: string): boolean {
  const { format, namespaces, context } = parseAccessFile(shape, '')
  return format === accessFormat && namespaces.length === 1 && context.namespaces.has(own)
}

function isDecisions(text: string): boolean {
  return parseDecisions(text, '').decisions.every(({ verb, isDecline }) => verb !== 'deny' || isDecline)
}
