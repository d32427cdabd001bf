import { describe, expect, test } from 'vitest'
import {
  type Files,
  fileOf,
  policiesFor,
  rewritten,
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
function changed(files: Files, before: readonly string[], after: readonly string[]): Files {
  return rewritten(files, { before: shopOf(before, files).lines, after: shopOf(after, files).lines })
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

describe('a policy is printed whole', () => {
  const [before, after] = [
    [webToApi, apiToDb],
    [webToApi, apiToDb, webToDb],
  ]
  const editOfDb = (old: string | RegExp, next: string) => (files: Files) => withEdit(files, fileOf('db'), old, next)

  test.each([
    { name: 'an added rule', edit: editOfDb('  ingress:\n', '$&    - from: [{ipBlock: {cidr: 10.9.0.0/24}}]\n') },
    { name: 'a deleted rule', edit: editOfDb(/^ {2}ingress:\n.*/ms, '') },
    { name: 'a changed port', edit: editOfDb('port: 5432', 'port: 22') },
    { name: 'a comment in its spec', edit: editOfDb(/^spec:\n/m, '$&  # The database team owns this.\n') },
    { name: 'a deleted file', edit: (files: Files) => withoutFile(files, fileOf('db')) },
  ])('without a trace of $name', ({ edit }) => {
    expect(changed(edit(policiesFor(before)), before, after)).toEqual(policiesFor(after))
  })

  test.each([
    { name: 'a label', edit: editOfDb('labels: {', '$&team: data, ') },
    { name: 'an annotation', edit: editOfDb('annotations: {', '$&ticket: OPS-7, ') },
    { name: 'a comment above it', edit: editOfDb(/^/, '# The database team owns this.\n') },
    { name: 'a key below its spec', edit: editOfDb(/$/, 'status: {}\n') },
    { name: 'its line ends', edit: editOfDb(/\n/g, '\r\n') },
    {
      name: 'another document of its file',
      edit: editOfDb(/^/, 'apiVersion: v1\nkind: Service\nmetadata: {name: db}\nspec:\n  ports: [{port: 5432}]\n---\n'),
    },
  ])('and keeps $name', ({ edit }) => {
    expect(changed(edit(policiesFor(before)), before, after)).toEqual(edit(policiesFor(after)))
  })

  test('only if its rules change', () => {
    const files = editOfDb(/^spec:\n/m, '$&  # The database team owns this.\n')(policiesFor(before))
    expect(changed(files, before, [apiToDb]).get(fileOf('db'))).toBe(files.get(fileOf('db')))
  })
})
