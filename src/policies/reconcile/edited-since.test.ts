import { describe, expect, test } from 'vitest'
import type { Workspace } from '#policies/store/workspace'
import { withStoredFiles } from '#policies/store/workspace'
import { workspaceOf } from '../../../test/support/lines-workspace'
import { editedSince } from './edited-since'

const policy = (namespace: string, app = 'web'): string => `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: own, namespace: ${namespace}}
spec: {podSelector: {matchLabels: {app: ${app}}}}
`

function pathsOf(given: Workspace, workspace: Workspace): Record<string, string[]> {
  const { paths } = editedSince(given, workspace)
  return Object.fromEntries([...paths].map(([namespace, own]) => [namespace, [...own].sort()]))
}

/** Returns the workspace in which these namespaces read the same files, with these changes. */
function withTexts(workspace: Workspace, namespaces: readonly string[], texts: Record<string, string>): Workspace {
  const files = new Map([...workspace.get(namespaces[0]).files, ...Object.entries(texts)])
  return new Map([...workspace].map(([name, input]) => [name, namespaces.includes(name) ? { ...input, files } : input]))
}

describe('policies in the directory of one namespace', () => {
  const given = withTexts(workspaceOf({ shop: [], pay: [] }), ['shop'], { 'own.yaml': policy('shop') })

  test.each([
    { name: 'a file with its former text is not edited', texts: { 'own.yaml': policy('shop') }, paths: {} },
    { name: 'a changed file is edited', texts: { 'own.yaml': policy('shop', 'api') }, paths: { shop: ['own.yaml'] } },
    { name: 'a deleted file is edited', texts: { 'own.yaml': '' }, paths: { shop: ['own.yaml'] } },
    {
      name: 'a new file is edited',
      texts: { 'new.yaml': policy('shop').replace('own', 'new') },
      paths: { shop: ['new.yaml'] },
    },
    { name: 'a file that was created and deleted again is not edited', texts: { 'new.yaml': '' }, paths: {} },
  ])('$name', ({ texts, paths }) => {
    expect(pathsOf(given, withTexts(given, ['shop'], texts))).toEqual(paths)
  })
})

describe('policies in a directory that two namespaces share', () => {
  const both = ['shop', 'pay']
  const given = withTexts(workspaceOf({ shop: [], pay: [] }), both, {
    'shop.yaml': policy('shop'),
    'pay.yaml': policy('pay'),
  })
  const kustomization = { 'kustomization.yaml': 'resources: [shop.yaml, pay.yaml]\n' }

  test.each([
    {
      name: 'a changed file belongs to the namespace of its policy',
      texts: { 'pay.yaml': policy('pay', 'api') },
      paths: { pay: ['pay.yaml'] },
    },
    {
      name: 'a deleted file belongs to the namespace of its former policy',
      texts: { 'pay.yaml': '' },
      paths: { pay: ['pay.yaml'] },
    },
    {
      name: 'a kustomization belongs to each namespace whose policies have changed',
      texts: { 'shop.yaml': policy('shop', 'api'), 'pay.yaml': policy('pay', 'api'), ...kustomization },
      paths: { shop: ['kustomization.yaml', 'shop.yaml'], pay: ['kustomization.yaml', 'pay.yaml'] },
    },
    {
      name: 'a kustomization alone belongs to the first namespace',
      texts: kustomization,
      paths: { shop: ['kustomization.yaml'] },
    },
  ])('$name', ({ texts, paths }) => {
    expect(pathsOf(given, withTexts(given, both, texts))).toEqual(paths)
  })
})

describe('the access file and the decisions file', () => {
  const given = workspaceOf({ shop: [], pay: [] }, { shared: [] })
  const stored = (path: string) => given.get('pay').store.get(path).file
  const [ofPay, shared] = ['pay/portolan-decisions.txt', 'portolan-decisions.txt'].map(stored)
  const guarantee = 'format 3\nnever pay/ledger -> internet\n'

  test.each([
    { name: 'equal texts are not edited', file: { ...ofPay }, paths: {} },
    {
      name: 'a new line edits only the access file',
      file: { ...ofPay, access: `${ofPay.access}deny pay/ledger -> internet\n` },
      paths: { pay: ['pay/portolan-access.txt'] },
    },
    {
      name: 'a new guarantee edits only the decisions file',
      file: { ...ofPay, text: guarantee },
      paths: { pay: ['pay/portolan-decisions.txt'] },
    },
    {
      name: 'a file above the namespaces belongs only to the first',
      file: { ...shared, text: guarantee },
      paths: { shop: ['portolan-decisions.txt'] },
    },
  ])('$name', ({ file, paths }) => {
    expect(pathsOf(given, withStoredFiles(given, [file]))).toEqual(paths)
  })
})
