import { describe, expect, test } from 'vitest'
import { keyOfPermit } from '#policies/store/permits'
import {
  type Files,
  fileOf,
  policiesFor,
  reconciled,
  rulesIn,
  shopOf,
  withEdit,
  withoutDns,
  withoutFile,
} from '../../../test/support/lines-workspace'

const webToApi = 'allow shop/web -> shop/api:8080 | by=id'
const apiToDb = 'allow shop/api -> shop/db:5432 | by=id'
const webToDb = 'allow shop/web -> shop/db:5432 | by=id'
const bothEnds = (access: string) => [`egress ${access}`, `ingress ${access}`]

/** Returns the files after their lines have changed from `before` to `after`. */
function changed(
  files: Files,
  before: readonly string[],
  after: readonly string[],
  allowed = new Set<string>(),
): Files {
  return reconciled(files, { before: shopOf(before, files).lines, after: shopOf(after, files).lines, allowed })
}

test('closing a namespace writes both default denies, and a rule for cluster DNS', () => {
  const files = policiesFor([])
  expect([...files.keys()].sort()).toEqual([
    'zz-shop.default-deny-egress.networkpolicy.yaml',
    'zz-shop.default-deny-ingress.networkpolicy.yaml',
  ])
  expect(rulesIn(files)).toEqual([
    'egress shop/* -> kube-system/k8s-app=kube-dns on 53',
    'egress shop/* -> kube-system/k8s-app=kube-dns on 53/UDP',
  ])
})

describe('a change of the lines', () => {
  test.each([
    {
      name: 'a new line gets a rule at each end',
      before: [],
      after: [webToApi],
      rules: bothEnds('web -> api on 8080'),
    },
    {
      name: 'a new line joins the existing policies',
      before: [webToApi, apiToDb],
      after: [webToApi, apiToDb, webToDb],
      rules: ['web -> api on 8080', 'api -> db on 5432', 'web -> db on 5432'].flatMap(bothEnds),
    },
    {
      name: 'a line to another namespace gets only the rule of its own end',
      before: [],
      after: ['allow shop/api -> pay/ledger:9000 | by=id'],
      rules: ['egress api -> pay/app=ledger on 9000'],
    },
    {
      name: 'a withdrawn line loses both rules',
      before: [webToApi, apiToDb],
      after: [apiToDb],
      rules: bothEnds('api -> db on 5432'),
    },
    {
      name: 'a withdrawn client leaves the rule that it shared with another',
      before: [apiToDb, webToDb],
      after: [apiToDb],
      rules: bothEnds('api -> db on 5432'),
    },
    {
      name: 'a denial splits an allowed range',
      before: ['allow shop/web -> shop/api:100-200 | by=id'],
      after: ['allow shop/web -> shop/api:100-200 | by=id', 'deny shop/web -> shop/api:150'],
      rules: ['web -> api on 100-149', 'web -> api on 151-200'].flatMap(bothEnds),
    },
    {
      name: 'a wider line replaces the rules that it covers',
      before: [webToApi],
      after: [webToApi, 'allow shop/web -> shop/api:8000-8099'],
      rules: bothEnds('web -> api on 8000-8099'),
    },
    {
      name: 'a covered line gets its rules back when the wider one is withdrawn',
      before: [webToApi, 'allow shop/web -> shop/api:8000-8099'],
      after: [webToApi],
      rules: bothEnds('web -> api on 8080'),
    },
  ])('$name', ({ before, after, rules }) => {
    expect(withoutDns(rulesIn(changed(policiesFor(before), before, after)))).toEqual(rules.toSorted())
  })

  test('leaves the text of the other policies as it is', () => {
    const files = policiesFor([webToApi, apiToDb])
    const result = changed(files, [webToApi, apiToDb], [webToApi, apiToDb, webToDb])
    expect([...result.keys()].filter((path) => result.get(path) !== files.get(path)).sort()).toEqual([
      fileOf('db'),
      fileOf('web'),
    ])
  })
})

describe('hand edits', () => {
  const lines = [webToApi, apiToDb]
  const addedRule = '  ingress:\n    - from: [{ipBlock: {cidr: 10.9.0.0/24}}]\n      ports: [{port: 22}]\n'
  const changes = [
    { name: 'no line changes', after: lines, rules: ['web -> api on 8080', 'api -> db on 5432'] },
    {
      name: 'its policy gains a rule',
      after: [...lines, webToDb],
      rules: ['web -> api on 8080', 'api -> db on 5432', 'web -> db on 5432'],
    },
    { name: 'the line of its policy is withdrawn', after: [webToApi], rules: ['web -> api on 8080'] },
  ].map((change) => ({ ...change, rules: change.rules.flatMap(bothEnds) }))

  test.each(changes)('an added rule stays if $name', ({ after, rules }) => {
    const files = withEdit(policiesFor(lines), fileOf('db'), '  ingress:\n', addedRule)
    expect(withoutDns(rulesIn(changed(files, lines, after)))).toEqual(
      [...rules, 'ingress 10.9.0.0/24 -> db on 22'].sort(),
    )
  })

  test.each(changes)('a deleted rule stays deleted if $name', ({ after, rules }) => {
    const files = withEdit(policiesFor(lines), fileOf('db'), /^ {2}ingress:\n.*/ms, '')
    expect(withoutDns(rulesIn(changed(files, lines, after)))).toEqual(
      rules.filter((rule) => rule !== 'ingress api -> db on 5432').sort(),
    )
  })

  test.each(changes)('a comment stays if $name', ({ after, rules }) => {
    const comment = '  # The database team owns this policy.\n'
    const result = changed(withEdit(policiesFor(lines), fileOf('db'), /^spec:\n/m, `$&${comment}`), lines, after)
    expect(result.get(fileOf('db'))).toContain(comment)
    expect(withoutDns(rulesIn(result))).toEqual(rules.toSorted())
  })

  test('a deleted policy returns only when its connection is allowed again', () => {
    const files = withoutFile(policiesFor(lines), fileOf('db'))
    expect(changed(files, lines, lines)).toEqual(files)
    const allowed = new Set(shopOf([apiToDb]).lines.permits.map(keyOfPermit))
    expect(rulesIn(changed(files, lines, lines, allowed))).toEqual(rulesIn(policiesFor(lines)))
  })
})
