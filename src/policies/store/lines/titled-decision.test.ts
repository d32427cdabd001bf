import { expect, test } from 'vitest'
import { parseAccessFile } from '#policies/store/access-file'
import { dnsProxyId } from '#policies/store/item-id'
import { decidedRow } from './decided-row'
import { printRow } from './row'

const head = `namespace shop
platform | kind=NetworkPolicy api_server=172.18.0.2
workload shop/web Deployment app=web
workload shop/db StatefulSet app=db
`

function parseRow(text: string) {
  const { context, rows } = parseAccessFile(`${head}${text}\n`, 'file')
  return { context, row: rows[0].row, line: rows[0].lines[0] }
}

test.each([
  ['allow shop/web -> shop/db:5432', 'allow shop/web -> shop/db:15008 | by=pattern for="shop/web -> shop/db:5432"'],
  [
    'allow shop/web -> shop/db:5432 | by=bulk',
    'allow shop/web -> shop/db:15008 | by=bulk for="shop/web → shop/db:5432"',
  ],
  [
    'allow shop/web -> api-server:6443 | by=bulk',
    'allow shop/web -> 10.96.0.1:443 | by=bulk for="shop/web → the API server:6443"',
  ],
])('a further row of "%s" names that connection, and stores no id', (own, further) => {
  const [{ line }, other] = [parseRow(own), parseRow(further)]
  expect([other.line.id, other.line.title]).toEqual([line.id, line.title])
  for (const arrow of ['->', ' → '])
    expect(parseRow(further.replaceAll(/ (?:->|→) /g, arrow)).line).toMatchObject({ id: line.id, title: line.title })
  expect(printRow(decidedRow(other.context, other.row, line).row)).toBe(further)
})

test('the row of the DNS proxy needs no id', () => {
  const text = 'allow shop/* -> kube-system/k8s-app=kube-dns:53 | by=id for="the DNS proxy" lookups=*'
  expect(parseRow(text).line.id).toBe(dnsProxyId)
})

test('a row stores the id if it lacks a workload of its connection', () => {
  const { line } = parseRow('allow shop/web -> shop/db:5432 | by=bulk')
  const { context, row } = parseRow('allow shop/web -> gate/app=waypoint:15008 | by=bulk')
  const text = printRow(decidedRow(context, row, line).row)
  expect(text).toContain(` id=${line.id}.`)
  expect(parseRow(text).line.title).toBe(line.title)
})

test('a denial is never part of another connection', () => {
  const { line } = parseRow('deny shop/web -> shop/db:22 | for="shop/web → shop/db:5432"')
  expect(line.title).toBe('shop/web → shop/db:22')
})
