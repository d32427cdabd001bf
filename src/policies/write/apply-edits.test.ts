import { expect, test } from 'vitest'
import { printAccess } from '#policies/access/access-text'
import { parseAccessFile } from '#policies/store/access-file'
import { noDecisions } from '#policies/store/decisions'
import { linesInNamespace, type NamespaceLines } from '#policies/store/permits'
import { applyEdits } from './apply-edits'
import { allowEdits, fieldEdits, type LineEdit, subtractEdits } from './line-edit'

const namespace = 'shop'

function linesOf(...rows: string[]): NamespaceLines {
  const head = [
    'format 3',
    'platform | kind=CiliumNetworkPolicy dns=kube-system/k8s-app=kube-dns',
    'namespace shop',
    'workload shop/web Deployment app=web',
  ]
  const file = parseAccessFile([...head, ...rows].join('\n'), 'file')
  return linesInNamespace(
    file.rows.flatMap(({ lines }) => lines),
    namespace,
  )
}

const apply = (lines: NamespaceLines, edits: readonly LineEdit[]): NamespaceLines =>
  applyEdits(lines, edits, { today: '2027-01-05', platform: { families: ['ipv4'] }, decisions: noDecisions })

test.each([
  ['10.0.0.0/24:443', ['10.0.0.7:443', '10.0.0.9:443'], ['10.0.0.0/24,!10.0.0.7/32,!10.0.0.9/32 on 443']],
  ['10.0.0.0/24:80-90', ['10.0.0.0/24:85'], ['10.0.0.0/24 on 80-84', '10.0.0.0/24 on 86-90']],
  ['10.0.0.0/24:80-90', ['10.0.0.7:85'], ['10.0.0.0/24 on 80-90']],
  ['10.0.0.0/24:443', ['10.0.0.0/24:443'], []],
])('the line for %s without %j keeps %j', (server, taken, expected) => {
  const lines = linesOf(`allow shop/web -> ${server} | by=id`)
  const edits = taken.flatMap((one) => {
    const holes = linesOf(`allow shop/web -> ${one} | by=id`).permits
    return lines.permits.map((permit): LineEdit => ({ kind: 'subtract', namespace, permit, holes }))
  })
  expect(apply(lines, edits).permits.map(printAccess)).toEqual(expected.map((one) => `shop/app=web -> ${one}`))
})

test('a name that loses its last rule loses its lookups too', () => {
  const lines = linesOf('allow shop/web -> api.example.org:443 | by=id')
  const calls = lines.permits.filter(({ facts }) => facts.lookups === undefined)
  expect(calls.length).toBeLessThan(lines.permits.length)
  expect(apply(lines, subtractEdits(calls)).permits).toEqual([])
})

test.each([
  ['allow', 'by=id date=2026-12-01', { verb: 'allow', by: 'id', date: '2026-12-01' }],
  ['allow', 'by=bulk date=2026-12-01', { verb: 'allow', by: 'id', date: '2027-01-05' }],
  ['wait', 'date=2026-12-01 owner=front', { verb: 'wait', date: '2026-12-01', owner: 'front' }],
])('allowing the line "%s | %s" again by its id gives %j', (verb, fields, expected) => {
  const again = allowEdits(linesOf('allow shop/web -> 10.0.0.7:443 | by=id').permits)
  const { permits } = apply(linesOf(`${verb} shop/web -> 10.0.0.7:443 | ${fields}`), again)
  expect(permits).toMatchObject([{ facts: expected }])
})

test('a deletion takes the allow line with its id, and leaves the denial', () => {
  const lines = linesOf('allow shop/web -> 10.0.0.7:443 | by=id', 'deny shop/web -> 10.0.0.7:443')
  const edited = apply(lines, [{ kind: 'delete', namespace, id: lines.notes[0].id }])
  expect(edited).toEqual({ permits: [], notes: lines.notes })
})

test('fields are set only in the lines that an edit names', () => {
  const lines = linesOf('allow shop/web -> 10.0.0.7 or 10.0.0.8:443 | by=id')
  const edits = fieldEdits(namespace, lines, ({ title }) => (title?.includes('.7') ? { reason: 'backup' } : undefined))
  expect(apply(lines, edits).permits.map(({ facts }) => facts.reason)).toEqual(['backup', undefined])
})
