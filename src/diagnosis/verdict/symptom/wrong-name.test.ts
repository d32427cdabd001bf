import { test } from 'vitest'
import { server } from '../../../../test/support/quiet-shop'
import { contextOf } from '../../../../test/support/shop-objects'
import { expectAdvice, quiet, quietWith } from '../../../../test/support/symptom-answers'

const lookup = (host: string, resolver?: string) =>
  `lookup ${host}${resolver ? ` on ${resolver}:53` : ''}: no such host`
const flaws = [
  'could not resolve host: $DB_HOST',
  'getaddrinfo ENOTFOUND http://stock:9000',
  'dial tcp :9000: connect: connection refused',
  'invalid number "tcp://10.96.1.70:80"',
  'address tcp://10.96.1.70:80: too many colons in address',
  'tcp://10.96.1.70:80: connection refused',
]
const resolvers = [
  lookup('node-a'),
  lookup('node-a', '10.96.0.10'),
  ...['10.96.0.10', '169.254.20.10', '10.0.0.2'].map((resolver) => lookup('stock.shop', resolver)),
  lookup('pay.shop', '10.96.0.10'),
  `shop/cart <- ${lookup('redis', '10.0.0.2')}`,
  `failed calling webhook "a.example.org": ${lookup('stock.shop.svc')}`,
  'GET http://stock.shop:9000/ net::ERR_NAME_NOT_RESOLVED',
]
const names = [
  ...['http', 'undefined', 'nullable', 'nonhttp', 'batch-0'],
  ...['redis.cluster.local', 'batch-0.redis.cluster.local', 'absent.cluster.local'],
  ...['batch-0', '10-244-1-5', 'fd00--5', '10-244-1-5.redis'].map((label) => `${label}.shop.pod.cluster.local`),
].map((host) => lookup(host))

test('a name that cannot work is the cause, although no object is wrong', () =>
  expectAdvice('wrong-name', [
    ['Address settings', quietWith(server('mail-relay', 70, 80)), flaws],
    ['DNS servers', quiet, resolvers],
    ['Names', quiet, names],
    [
      'The input has no DNS Service',
      contextOf(server('stock', 2, 9000)),
      ['10.96.0.10', '192.168.0.1'].map((resolver) => lookup('stock.shop', resolver)),
    ],
  ]))
