/** Prints rules in few lines, for a person who reviews them. */

import { Document, isCollection, isPair, isScalar, type ToStringOptions, visit } from 'yaml'
import { cacheRecent } from '#base/cache-recent'
import { groupBy } from '#base/group-by'
import { isRecord } from '#base/json'
import { isNumberForKubectl } from '#base/kubectl-yaml'
import { escapeControlCharacters } from '#base/text'
import type { CommentedPolicy, CommentedRule } from '#policies/rules/policy-text'

/** A selector of two recommended labels, such as `app.kubernetes.io/name`, still fits on one line. */
const maxLength = 110
// kubectl reads `on` and `no` as booleans.
const yamlOptions = { version: '1.1', aliasDuplicateObjects: false } as const
export const peerList = /^(?:from|to)(?:Endpoints)?$/

/** A short collection at `depth` or below takes one line. At depth 0, every collection does. */
export function printCompact(value: unknown, depth: number, style: ToStringOptions = {}): string {
  const document = new Document(value, yamlOptions)
  visit(document, {
    Collection(_, node, path) {
      // It is on the line of its parent.
      if (path.some(isOnOneLine)) return
      const parent = path.at(-1)
      const key = isPair(parent) && isScalar(parent.key) ? parent.key.value : undefined
      const isPeerList = typeof key === 'string' && peerList.test(key)
      const canBeShort = !isPeerList && path.filter(isCollection).length >= depth
      node.flow = depth === 0 || (canBeShort && fitsOneLine(JSON.stringify(node), key !== undefined))
    },
    Scalar(_, node, path) {
      if (typeof node.value === 'string' && isNumberForKubectl(node.value)) node.type = 'QUOTE_SINGLE'
      // kubectl's parser rejects a plain value such as ::/0 in a flow collection.
      if (/[:?]/.test(String(node.value)) && path.some(isOnOneLine)) node.type = 'QUOTE_SINGLE'
    },
  })
  return document.toString({
    flowCollectionPadding: false,
    lineWidth: 0,
    singleQuote: true,
    ...style,
    directives: false,
  })
}

const isOnOneLine = (node: unknown): boolean => isCollection(node) && node.flow === true

function fitsOneLine(json: string, hasKey: boolean): boolean {
  // The selectors of one peer stay on separate lines, because a reader must see that both apply.
  const isPeer = !hasKey && /Selector"|ipBlock"/.test(json)
  return !isPeer && json.length <= maxLength
}

/** Prints as `printCompact` does, but only once what many policies have, such as the rule for DNS. */
export function printCompactOnce(value: object, depth: number): string {
  if (!hasComments(value)) return printFromJson(JSON.stringify([value, depth]))
  // The library gives the comment after a block a line of its own.
  return printCompact(value, depth).replaceAll(/\n +(# rule [\da-f]+)$/gm, ' $1')
}

const printFromJson = cacheRecent(1000, (json: string) => printCompact(...(JSON.parse(json) as [object, number])))

/** Only the nodes of `joinPeers` have comments, which their JSON lacks. */
function hasComments(value: unknown): boolean {
  return isCollection(value) || (typeof value === 'object' && value !== null && Object.values(value).some(hasComments))
}

/**
 * Joins the plain port lists of a Cilium rule, and puts the protocol of a NetworkPolicy after its port. The protocol is
 * always written, because the API server adds it, and kubectl would otherwise report a change on every apply.
 */
export function withoutRepetition(policy: CommentedPolicy): CommentedPolicy {
  const shorten = ({ comments, rule }: CommentedRule): CommentedRule => {
    const { ports, toPorts } = rule as { readonly ports?: unknown; readonly toPorts?: unknown }
    const list = (value: unknown) => (Array.isArray(value) ? value.filter(isRecord) : [])
    const groups = [...groupBy(list(toPorts), ({ rules }) => JSON.stringify(rules)).values()]
    const own = {
      ...(ports !== undefined && {
        ports: list(ports).map(({ protocol, ...port }) => ({ ...port, protocol })),
      }),
      ...(toPorts !== undefined && {
        toPorts: groups.flatMap((same) =>
          splitPorts(same.flatMap((one) => list(one.ports))).map((part) => ({ ...same[0], ports: part })),
        ),
      }),
    }
    return { comments, rule: { ...rule, ...own } }
  }
  const { ingress, egress } = policy
  return {
    ...policy,
    ...(ingress && { ingress: ingress.map(shorten) }),
    ...(egress && { egress: egress.map(shorten) }),
  }
}

/** Cilium's schema allows this many ports in one list. */
const maxCiliumPorts = 40

function splitPorts(ports: readonly object[]): readonly (readonly object[])[] {
  return [...groupBy(ports.entries(), ([at]) => Math.floor(at / maxCiliumPorts)).values()].map((part) =>
    part.map(([, port]) => port),
  )
}

/**
 * The pods on one port share a rule, each with its comment. With a second port, one peer could not lose only that.
 * Each such peer gets the mark of its former rule, so that a further peer changes no line of the others.
 */
export function joinPeers(rules: readonly CommentedRule[], markOf: (rule: object) => string): readonly CommentedRule[] {
  const keyOf = ({ rule }: CommentedRule): unknown => {
    const [[key, peers] = [''], ...rest] = Object.entries(rule)
    const isPlain = peerList.test(key) && peers.length === 1 && !('ipBlock' in peers[0])
    return isPlain && JSON.stringify(rest).match(/"port":/g)?.length === 1 ? JSON.stringify([key, rest]) : rule
  }
  return [...groupBy(rules, keyOf).values()].map(([first, ...others]) => {
    if (others.length === 0) return first
    const [key = ''] = Object.keys(first.rule)
    const peers = [first, ...others].map(({ comments, rule }) =>
      Object.assign(new Document(undefined, yamlOptions).createNode(Object.values(rule)[0][0], yamlOptions), {
        commentBefore: comments.map((line) => ` ${escapeControlCharacters(line)}`).join('\n'),
        comment: ` rule ${markOf(rule)}`,
      }),
    )
    return { comments: [], rule: { ...first.rule, [key]: peers } }
  })
}
