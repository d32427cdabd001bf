import { expect, test } from 'vitest'
import {
  type Files,
  fileOf,
  policiesFor,
  printRules,
  shopOf,
  withEdit,
  withoutFile,
} from '../../../test/support/lines-workspace'
import { compareLines, hasRuleDifferences } from './compare-lines'

const webToApi = 'allow shop/web -> shop/api:8080 | by=id'
const apiToDb = 'allow shop/api -> shop/db:5432 | by=id'
const compiledLines = [webToApi, apiToDb]
const bothEnds = (access: string) => [`egress ${access}`, `ingress ${access}`]
const dnsOf = (client: string) =>
  ['53', '53/UDP'].map((port) => `egress ${client} -> kube-system/k8s-app=kube-dns on ${port}`)

const withRuleOfDb = (rule: string) => (files: Files) =>
  withEdit(files, fileOf('db'), '  ingress:\n', `$&    - ${rule}\n`)
const withoutComments = (files: Files): Files =>
  new Map([...files].map(([path, text]) => [path, text.replaceAll(/^ *#.*\n| # rule .*/gm, '')]))

function compare(rows: readonly string[], files: Files) {
  const { target, line, lines } = shopOf(rows, files)
  return compareLines(target, line, lines)
}

test.each([
  { name: 'compiled policies agree with their lines' },
  { name: 'they also agree without their comments', edit: withoutComments },
  {
    name: 'a typed line is missing at both ends',
    rows: [...compiledLines, 'allow shop/web -> shop/db:5432'],
    missing: bothEnds('web -> db on 5432'),
  },
  {
    name: "a client's first line also misses its copy of the rule for cluster DNS",
    rows: [...compiledLines, 'allow shop/db -> 10.9.0.0/24:443'],
    missing: ['egress db -> 10.9.0.0/24 on 443', ...dnsOf('db')],
  },
  {
    name: 'the rule of a deleted policy is missing',
    edit: (files: Files) => withoutFile(files, fileOf('db')),
    missing: ['ingress api -> db on 5432'],
  },
  {
    name: 'the rules of a deleted line are stale',
    rows: [webToApi],
    stale: [...bothEnds('api -> db on 5432'), ...dnsOf('api')],
  },
  {
    name: 'a changed port makes the old rules stale, and the new ones missing',
    rows: [webToApi, 'allow shop/api -> shop/db:5433 | by=id'],
    stale: bothEnds('api -> db on 5432'),
    missing: bothEnds('api -> db on 5433'),
  },
  {
    name: 'the rules of a denied connection are stale, also without their comments',
    rows: [webToApi, 'deny shop/api -> shop/db:5432'],
    edit: withoutComments,
    stale: [...bothEnds('api -> db on 5432'), ...dnsOf('api')],
  },
  {
    name: 'the rules of a deleted line are unlisted without their comments',
    rows: [webToApi],
    edit: withoutComments,
    stale: dnsOf('api'),
    unlisted: bothEnds('api -> db on 5432'),
  },
  {
    name: 'an added rule is unlisted',
    edit: withRuleOfDb('{from: [{ipBlock: {cidr: 10.9.0.0/24}}], ports: [{port: 22}]}'),
    unlisted: ['ingress 10.9.0.0/24 -> db on 22'],
  },
  {
    name: 'a port that was added below the comment of a line is unlisted',
    edit: (files: Files) => withEdit(files, fileOf('db'), 'ports: [', '$&{port: 22}, '),
    unlisted: ['ingress api -> db on 22'],
  },
  {
    name: 'a rule that was copied with its comment, and given another port, is unlisted',
    edit: (files: Files) => {
      const [rule] = /^ {4}# .*\[review .*/ms.exec(files.get(fileOf('db')))
      return withEdit(files, fileOf('db'), rule, rule + rule.replace('port: 5432', 'port: 22'))
    },
    unlisted: ['ingress api -> db on 22'],
  },
  {
    name: 'a rule that was copied to another workload, with its digest, is unlisted',
    edit: (files: Files) => {
      const [rule] = /^ {4}# .*\[review .*/ms.exec(files.get(fileOf('db')))
      return withEdit(files, fileOf('api'), '  ingress:\n', `$&${rule}`)
    },
    unlisted: ['ingress api -> api on 5432'],
  },
  {
    name: 'a widened rule is unlisted',
    edit: (files: Files) => withEdit(files, fileOf('db'), '{matchLabels: {app: api}}', '{}'),
    unlisted: ['ingress shop/* -> db on 5432'],
  },
  {
    name: 'a narrowed rule is unlisted, and that of its line is missing',
    edit: (files: Files) => withEdit(files, fileOf('db'), '{app: api}', '{app: api, track: stable}'),
    missing: ['ingress api -> db on 5432'],
    unlisted: ['ingress api,track=stable -> db on 5432'],
  },
  {
    name: 'an added rule inside a line is no difference',
    edit: withRuleOfDb('{from: [{podSelector: {matchLabels: {app: api, track: canary}}}], ports: [{port: 5432}]}'),
  },
  {
    name: 'a handwritten policy needs no line',
    edit: (files: Files) =>
      new Map([
        ...files,
        [
          'own.yaml',
          `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: own, namespace: shop}
spec: {podSelector: {}, ingress: [{ports: [{port: 22}]}]}
`,
        ],
      ]),
  },
  {
    name: "a rule for a Service in one of Portolan's policies is inexpressible",
    edit: (files: Files) =>
      new Map([
        ...files,
        [
          'cilium.yaml',
          `apiVersion: cilium.io/v2
kind: CiliumNetworkPolicy
metadata: {name: web, namespace: shop, labels: {app.kubernetes.io/managed-by: portolan}}
spec:
  endpointSelector: {matchLabels: {app: web}}
  egress: [{toServices: [{k8sService: {serviceName: ledger, namespace: pay}}]}]
`,
        ],
      ]),
    inexpressible: [expect.stringMatching(/^egress web -> other/)],
  },
  {
    name: 'a direction without its default deny is unclosed',
    edit: (files: Files) => withoutFile(files, 'zz-shop.default-deny-ingress.networkpolicy.yaml'),
    unclosed: ['ingress'],
  },
  {
    name: 'a handwritten direction needs no default deny of Portolan',
    rows: [...compiledLines, 'namespace shop | ingress=handwritten'],
    edit: (files: Files) => withoutFile(files, 'zz-shop.default-deny-ingress.networkpolicy.yaml'),
  },
])('$name', ({ rows = compiledLines, edit = (files: Files) => files, ...expected }) => {
  const { missing = [], stale = [], unlisted = [], inexpressible = [], unclosed = [] } = expected
  const found = compare(rows, edit(policiesFor(compiledLines)))
  expect({
    missing: printRules(found.missing),
    stale: printRules(found.stale.map(({ rule }) => rule)),
    unlisted: printRules(found.unlisted),
    inexpressible: printRules(found.inexpressible),
    unclosed: found.unclosed,
  }).toEqual({ missing: missing.toSorted(), stale: stale.toSorted(), unlisted, inexpressible, unclosed })
  expect(hasRuleDifferences(found)).toBe([...missing, ...stale, ...unclosed].length > 0)
})

test('a stale rule names the line from which it was compiled', () => {
  const { facts } = shopOf([apiToDb]).lines.permits.find(({ facts }) => facts.by === 'id')
  const { stale } = compare([webToApi], policiesFor(compiledLines))
  expect(stale.flatMap(({ marks }) => marks.map(({ id }) => id))).toEqual([facts.id, facts.id])
})
