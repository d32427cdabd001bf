/** The review without a record, if the input lacks the pods or the namespace at one end. */
import { describe, expect, test } from 'vitest'
import { deployment } from '../support/cluster-sketch'
import { statedCluster } from '../support/stated-cluster'

const policy = (spec: string, meta = 'namespace: shop, name: rules'): string =>
  `---\n{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {${meta}}, spec: {${spec}}}\n`
const inNamespace = (name: string): string => `namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: ${name}}}`
const pods = (app: string): string => `podSelector: {matchLabels: {app: ${app}}}`
const admits = (peer: string, port = 8080): string => `ingress: [{from: [{${peer}}], ports: [{port: ${port}}]}]`
const database = `${inNamespace('data')}, ${pods('pg')}`
const proxy = `${inNamespace('edge')}, ${pods('proxy')}`
const byLabel = 'namespaceSelector: {matchLabels: {team: edge}}'
const caller = (id: string, address: string): string =>
  deployment(id).replace('image: x', `image: x, env: [{name: DB_URL, value: "http://${address}"}]`)

/** shop/api calls a host on port 5432, and may reach DNS and one peer. */
function client(peer: string, port: number | string = 5432, host = 'pg.data.svc'): string {
  const dns = '{ports: [{port: 53}, {port: 53, protocol: UDP}]}'
  const egress = `egress: [${dns}, {to: [{${peer}}], ports: [{port: ${port}}]}]`
  return caller('shop/api', `${host}:5432`) + policy(`${pods('api')}, ${egress}`)
}

const server = (peer: string, port = 8080): string => `${deployment('shop/web')}---
{apiVersion: v1, kind: Service, metadata: {namespace: shop, name: web}, spec: {selector: {app: web}, ports: [{port: 8080}]}}
${policy(`${pods('web')}, ${admits(peer, port)}`)}`
const ingress = `---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {namespace: shop, name: web}, spec: {defaultBackend: {service: {name: web, port: {number: 8080}}}}}
`
const databaseAdmits = (peer: string): string =>
  policy(`${pods('pg')}, ${admits(peer, 5432)}`, 'namespace: data, name: rules')

async function review(files: Record<string, string>, ...words: string[]) {
  const { write, run } = statedCluster({ workloads: [], calls: [] })
  for (const [name, text] of Object.entries(files)) write(name, text)
  const { code, out, err } = await run('policy', 'review', './head', ...words)
  return { code, text: (out + err).replaceAll(/\s+/g, ' ') }
}

const compare = (base: string, head: string) =>
  review({ 'base/all.yaml': base, 'head/all.yaml': head }, '--base', './base')
const ending = (code: number, text: string) => ({ code, text: expect.stringContaining(text) })

describe('a declared connection', () => {
  const fromPay = server(byLabel) + caller('pay/api', 'web.shop:8080')

  test.each([
    ['both ends have rules', client(database) + databaseAdmits(inNamespace('shop'))],
    ['the rule names its port', client(database, 'sql')],
    ['its Service can lead to another port', client(database, 5433)],
    ['it calls one replica', client(database, 5432, 'pg-0.pg.data')],
    ['a rule can admit the ingress controller', server(proxy) + ingress],
    ['a rule can admit the namespace of the controller', server(byLabel) + ingress],
    ['a rule can admit a load balancer', server('ipBlock: {cidr: 10.1.0.0/24}') + ingress],
    ['the Namespace of its client is absent', fromPay],
  ])('is unknown, and gets no wider rule, if %s', async (_, text) => {
    const result = await review({ 'head/all.yaml': text })
    expect(result).toMatchObject(ending(3, 'Go on without a rule'))
    expect(result.text).not.toContain('admits any')
  })

  test.each([
    ['the rule is for another namespace', client(proxy)],
    ['the only reachable pods refuse it', client(database) + databaseAdmits(proxy)],
    ['no rule has the port of its Ingress', server(proxy, 9090) + ingress],
    ['the Namespace lacks the label', `${fromPay}---\n{apiVersion: v1, kind: Namespace, metadata: {name: pay}}\n`],
  ])('is denied if %s', async (_, text) => {
    expect(await review({ 'head/all.yaml': text })).toMatchObject(ending(1, '1 declared connection is denied'))
  })
})

test('a denied load balancer does not make the Ingress of the same port denied', async () => {
  const exposed = server(proxy).replace('spec: {selector: {app', 'spec: {type: LoadBalancer, selector: {app')
  const result = await review({ 'head/all.yaml': exposed + ingress })
  expect(result).toMatchObject(ending(1, 'type: LoadBalancer'))
  expect(result.text).not.toContain('of Ingress')
})

describe('a change', () => {
  const local = (port: number): string => client(pods('pg'), port, 'pg.shop.svc')
  const closedData = client(database) + databaseAdmits(inNamespace('shop'))

  test.each([
    ['moves the port', client(database), client(database, 5433), 1, 'Closes shop/app=api → '],
    ['moves it within the namespace', local(5432), local(5433), 1, 'no rule admits this port'],
    ['repairs it in place of another peer', client(proxy), client(database), 3, 'opens access in 1 rule'],
    ['removes a possible target port', client(database, 5433), client(database), 3, 'cannot tell'],
    ['cuts it at the absent server', closedData, client(database) + databaseAdmits(proxy), 1, 'Cut off'],
    ['cuts every controller', server(proxy) + ingress, server(proxy, 9090) + ingress, 1, 'Cut off'],
    ['may cut the controller', server(inNamespace('edge')) + ingress, server(proxy) + ingress, 3, 'cannot tell'],
    ['narrows an undeclared peer', server(inNamespace('edge')), server(proxy), 3, 'Closes edge/* → '],
    ['renames policies', closedData, closedData.replaceAll('name: rules', 'name: new'), 0, 'affects no connection'],
    ['deletes a policy', server(proxy) + policy(pods('pg'), 'namespace: shop, name: pg'), server(proxy), 0, 'Opens'],
  ])('that %s', async (_, base, head, code, text) => {
    expect(await compare(base, head)).toMatchObject(ending(code, text))
  })

  test('that moves the port of an accepted connection fails', async () => {
    const { write, run } = statedCluster({ workloads: [], calls: [] })
    for (const side of ['base', 'head']) write(`${side}/all.yaml`, client(database))
    const { items } = JSON.parse((await run('policy', 'review', './head', '-n', 'shop', '-o', 'json')).out)
    expect((await run('policy', 'review', './head', '--allow', items[0].id)).out).toContain('Accepted')
    write('head/all.yaml', client(database, 5433))
    expect((await run('policy', 'review', './head', '--base', './base')).code).toBe(1)
  })

  test('that widens a peer closes nothing', async () => {
    const result = await compare(server(proxy) + ingress, server(inNamespace('edge')) + ingress)
    expect(result).toMatchObject(ending(0, 'Opens edge/* → '))
    expect(result.text).not.toContain('Closes')
  })
})

describe('a guarantee for a namespace that only a rule names', () => {
  const deny = (...words: string[]) =>
    review({ 'head/all.yaml': server(proxy) }, '--never', 'edge/* -> shop/web', ...words)

  test('is violated by that rule', async () => {
    expect(await deny()).toMatchObject(ending(1, '1 guarantee is violated'))
  })

  test('holds with an exception, and is not called a mistake', async () => {
    const result = await deny('--except', 'edge/app=proxy -> shop/web:8080')
    expect(result).toMatchObject(ending(3, '1 guarantee holds'))
    expect(result.text).not.toContain('correct the line')
  })
})

test('a policy for absent pods is not said to do nothing', async () => {
  const result = await review({ 'head/all.yaml': deployment('shop/web') + policy(pods('pg')) })
  expect(result).toMatchObject(ending(3, 'such pods can come from elsewhere'))
})

describe('a template file', () => {
  const template = (kind: string): string => `kind: ${kind}\nmetadata: {namespace: {{ .Namespace }}}\n`
  const files = { 'head/all.yaml': deployment('shop/web'), 'head/deny.yaml.tpl': template('NetworkPolicy') }

  test('with a policy makes a guarantee unknown', async () => {
    expect(await review(files, '--never', 'shop/web -> internet')).toMatchObject(ending(3, 'deny.yaml.tpl'))
  })

  test('makes its change unknown', async () => {
    const result = await review({ ...files, 'base/all.yaml': deployment('shop/web') }, '--base', './base')
    expect(result).toMatchObject(ending(3, 'changed, and not read: deny.yaml.tpl'))
  })

  test('is named if it has the only workload', async () => {
    expect(await review({ 'head/web.yaml.j2': template('Deployment') })).toMatchObject(ending(2, 'web.yaml.j2'))
  })
})
