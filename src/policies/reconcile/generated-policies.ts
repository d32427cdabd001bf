/** The policies that a write prints whole, and the parts of their text that it must not lose. */

import type { ObjectRef } from '#base/finding'
import { printRef } from '#base/finding'
import type { JsonRecord } from '#base/json'
import { recordOf, recordsIn } from '#base/json'
import { refOf } from '#objects/model/meta'
import { directions, peerSideOf } from '#policies/access/access'
import type { EditablePolicy } from '#policies/access/access-of'
import { isOfPortolan, subjectOfPolicy } from '#policies/access/access-of'
import { splitDocuments } from '#policies/files/parse-policies'
import { findPolicyPlace, lineOfField } from '#policies/files/policy-files'
import { isUnlocked, rulesOfPolicy } from './own-policies'
import type { PolicyFolder } from './target'
import { policiesOfFolder } from './target'

/** Returns Portolan's policies, without those that other deployments share, and those whose `spec` is not a block of YAML. */
export function generatedPoliciesOf(folder: PolicyFolder): readonly EditablePolicy[] {
  return policiesOfFolder(folder).filter(
    (policy) =>
      isOfPortolan(policy.meta) &&
      isUnlocked(folder, refOf(policy.meta)) &&
      subjectOfPolicy(policy)?.kind === 'pods' &&
      specOf(documentOf(folder, policy)) !== '',
  )
}

/** Returns the YAML document that has a policy. */
export function documentOf({ files, parsed }: PolicyFolder, { meta }: EditablePolicy): string {
  const { file = '', line = 1 } = parsed.manifests.get(printRef(refOf(meta)))?.origin ?? {}
  let lastLine = 0
  const hasLine = (document: string): boolean => {
    lastLine += document.split('\n').length - 1
    return line <= lastLine
  }
  return splitDocuments(files.get(file) ?? '').find(hasLine) ?? ''
}

/** Returns the key `spec` of a document with its lines, up to the next key. It is empty if no line has only that key. */
export function specOf(document: string): string {
  const start = document.search(/^spec:[ \t]*(?:#.*)?\r?$/m)
  if (start < 0) return ''
  const rest = document.slice(start)
  const end = rest.search(/\n[^\s#]/)
  return end < 0 ? rest : rest.slice(0, end + 1)
}

const specFields = ['podSelector', 'endpointSelector', 'policyTypes', 'ingress', 'egress']

const ruleField = /^(?:(?:from|to)(?:Endpoints|CIDR|CIDRSet|Entities|FQDNs)?|ports|toPorts|icmps|matches)$/

/** Returns the path of a field that no line can express, such as an HTTP rule. Printing the policy would drop it. */
export function findInexpressibleField(folder: PolicyFolder, policy: EditablePolicy): string | undefined {
  const spec = recordOf(folder.parsed.manifests.get(printRef(refOf(policy.meta)))?.value.spec)
  const ofRules = directions.flatMap((direction) =>
    recordsIn(spec[direction]).flatMap((rule, at) =>
      unknownFieldsOf(rule).map((field) => `spec.${direction}[${at}].${field}`),
    ),
  )
  const ofPeers = rulesOfPolicy(policy).flatMap((rule) =>
    rule[peerSideOf(rule)].kind === 'other' ? rule.source.peerPath : [],
  )
  const ofSpec = Object.keys(spec).flatMap((key) => (specFields.includes(key) ? [] : `spec.${key}`))
  return [...ofSpec, ...ofRules, ...ofPeers][0]
}

function unknownFieldsOf(rule: JsonRecord): readonly string[] {
  const ofPorts = recordsIn(rule.toPorts).flatMap(({ ports: _, rules, ...others }, at) => [
    ...Object.keys(others).map((key) => `toPorts[${at}].${key}`),
    ...Object.keys(recordOf(rules)).flatMap((key) => (key === 'dns' ? [] : `toPorts[${at}].rules.${key}`)),
  ])
  return [...Object.keys(rule).filter((key) => !ruleField.test(key)), ...ofPorts]
}

/** Returns the file and the line of a field of a policy. */
export function placeOfField({ files, parsed, root }: PolicyFolder, policy: ObjectRef, path: string): string {
  const place = findPolicyPlace(files, parsed, policy)
  return place === undefined
    ? (parsed.manifests.get(printRef(policy))?.origin.file ?? '')
    : `${root}${place.file}:${lineOfField(files, place, path)}`
}
