import { expect, test } from 'vitest'
import { compile } from '#policies/compile/compile'
import {
  type Files,
  fileOf,
  policiesFor,
  printRules,
  shopOf,
  withEdit,
  withoutDns,
} from '../../../test/support/lines-workspace'
import { placeRules } from './place-rules'

const closed = () => policiesFor(['allow shop/web -> shop/api:8080 | by=id'])
const webToPartner = 'allow shop/web -> 10.9.0.0/24:443 | by=id'
const ruleOfWeb = 'egress web -> 10.9.0.0/24 on 443'
const allToPartner = 'allow shop/* -> 10.9.0.0/24:443'
const ruleOfAll = 'egress shop/* -> 10.9.0.0/24 on 443'

/** Returns the rules of a line by their places: the name of a policy, `new default deny` or `new policy`. */
function placesOf(row: string, files: Files, closes) {
  const { target, lines } = shopOf([row], files)
  const rules = [...compile(lines, target.platform).rules.values()]
  const { byPolicy, byDefaultDeny, unplaced } = placeRules(target, rules, closes)
  const places = [
    ...[...byPolicy].map(([{ meta }, own]) => [meta.name, own] as const),
    ['new default deny', byDefaultDeny] as const,
    ['new policy', unplaced] as const,
  ].map(([place, own]) => [place, withoutDns(printRules(own))] as const)
  return Object.fromEntries(places.filter(([, own]) => own.length > 0))
}

test.each([
  {
    name: "a rule goes into its workload's policy",
    row: webToPartner,
    places: { 'web-deployment': [ruleOfWeb] },
  },
  {
    name: "a workload's policy takes both directions",
    row: 'allow shop/api -> shop/web:8080 | by=id',
    places: { 'api-deployment': ['egress api -> web on 8080'], 'web-deployment': ['ingress api -> web on 8080'] },
  },
  {
    name: 'a workload without a policy needs a new one',
    row: 'allow shop/web -> shop/db:5432 | by=id',
    places: { 'web-deployment': ['egress web -> db on 5432'], 'new policy': ['ingress web -> db on 5432'] },
  },
  {
    name: 'a renamed policy still takes the rules of its workload',
    row: webToPartner,
    files: () => withEdit(closed(), fileOf('web'), 'name: web-deployment', 'name: storefront'),
    places: { storefront: [ruleOfWeb] },
  },
  {
    name: "a policy without Portolan's label takes no rule",
    row: webToPartner,
    files: () => withEdit(closed(), fileOf('web'), 'managed-by: portolan', 'managed-by: us'),
    places: { 'new policy': [ruleOfWeb] },
  },
  {
    name: 'a policy with another selector takes no rule',
    row: webToPartner,
    files: () => withEdit(closed(), fileOf('web'), '{app: web}', '{app: web, track: canary}'),
    places: { 'new policy': [ruleOfWeb] },
  },
  {
    name: 'a rule for every pod goes into the default deny of its direction',
    row: allToPartner,
    places: { 'zz-default-deny-egress': [ruleOfAll] },
  },
  {
    name: 'a rule for every pod goes into a default deny that the same write creates',
    row: allToPartner,
    files: () => new Map(),
    closes: ['egress'],
    places: { 'new default deny': [ruleOfAll] },
  },
  {
    name: 'a new default deny takes no rule of the other direction',
    row: allToPartner,
    files: () => new Map(),
    closes: ['ingress'],
    places: { 'new policy': [ruleOfAll] },
  },
  {
    name: 'a new default deny takes no rule of one workload',
    row: webToPartner,
    files: () => new Map(),
    closes: ['egress'],
    places: { 'new policy': [ruleOfWeb] },
  },
])('$name', ({ row, files = closed, closes = [], places }) => {
  expect(placesOf(row, files(), closes)).toEqual(places)
})
