import { expect, test } from 'vitest'
import { isMisnamedDecisionsFile } from './decisions'
import { parseDecisions, removeDecisionLines } from './decisions-text'

const parse = (text: string) => parseDecisions(text, 'file')

test.each([' -> ', '->', '→', ' –> ', ' --> ', ' => ', '\u00a0→\t'])('%j is an arrow', (arrow) => {
  for (const line of [
    'deny 0123abcd shop/web → shop/db:5432',
    'deny internet → shop/db',
    'accept 0123abcd the internet → a/b',
  ])
    expect(parse(line.replace(' → ', arrow))).toEqual(parse(line))
})

test.each([' ? ', ' â†’ '])('a denial or a guarantee whose arrow an editor has saved as %j is an error', (arrow) => {
  for (const line of ['deny 0123abcd shop/web → shop/db:5432', 'never internet → shop/db', 'never a/b → c/d'])
    expect(() => parse(line.replace(' → ', arrow))).toThrow(/^file:1: /)
})

test.each(['“it’s data”', "'it’s data'", '‘it’s data’', '„it’s data“'])('%s is a reason', (reason) => {
  expect(parse(`deny a/b -> c/d | reason=${reason} # remark`).patterns[0].reason).toBe('it’s data')
  expect(parse(`deny 0123abcd a/b -> c/d:80|Reason = ${reason}`).decisions[0].reason).toBe('it’s data')
})

test.each(['Deny a/b -> c/d', 'never a/b -> c/d', 'deny “a/b -> c/d”'])('%s is a guarantee', (line) => {
  expect(parse(line)).toEqual(parse('deny a/b -> c/d'))
})

test('a denial in other letter case is read and removed, whatever ends its line', () => {
  const line = "DENY 0123ABCD 'a/b -> c/d:53/udp'\r"
  expect(parse(line)).toEqual(parse('deny 0123abcd a/b → c/d:53/UDP'))
  expect(removeDecisionLines(`${line}deny a/b -> c/d\r`, ['0123abcd'])).toBe('deny a/b -> c/d\r')
})

test.each([
  'a/b to c/d:80',
  'a/b <- c/d:80',
  'a/b → c/d: 80',
  'a/b → c/d :80',
  'a/b → c/d 80',
  'a/b → c/d:http',
  'a/b → c/d:80,443',
  'a/b → c/d:99999',
  'a/b → c/d:53/UPD',
  'a/b → c/d:53 UDP',
  'a/b → example.org:443 (at 192.0.2.1)deny a/b -> c/d',
])('the denial of "%s" is refused', (text) => {
  expect(() => parse(`deny 0123abcd ${text}`)).toThrow('file:1: expected one connection after the id')
})

test.each([
  ['direction shop ingress egress', 'expected "direction NAMESPACE ingress" or'],
  ['accept 0123abcd a rule | digset=0123456789ab', 'after the bar'],
  ['accept 0123abcd a rule digest=0123456789ab', 'expected a bar'],
  ['deny a/b > c/d', 'the pattern has no arrow'],
  ['dney a/b -> c/d', 'did you mean deny?'],
  ['forbid a/b -> c/d', 'expected "never PATTERN", "except PATTERN", "accept ID"'],
])('"%s" is refused', (line, message) => {
  expect(() => parse(line)).toThrow(message)
})

test.each([
  '',
  'Deployment shop/api',
  'shop/web → 10.0.0.1 (ICMP)',
  'shop/web → 2001:db8::a (ICMPv6)',
  'shop/web → 12 servers, 3 ports',
  'public clients → games/server:7000-8000/UDP',
  'every pod → cluster DNS:53/UDP and TCP',
  "every pod → cluster DNS, through Cilium's DNS proxy",
  'a/b → c/d:80, a/b → c/e:80 and 2 more',
])('the denial of "%s", as a release wrote it, is read', (text) => {
  expect(parse(`deny 0123abcd ${text}`).decisions).toMatchObject([{ verb: 'deny', id: '0123abcd' }])
})

test('a file with nearly the name of the decisions is misnamed, unless it is a backup', () => {
  const misnamed = [
    'portolan-decisions.txt.txt',
    'a/Portolan-Decisions.txt',
    'portolan_decisions.txt',
    'portolan-decision',
  ]
  const others = ['a/portolan-decisions.txt', 'portolan-decisions.txt.orig', 'portolan.txt']
  expect([...misnamed, ...others].filter(isMisnamedDecisionsFile)).toEqual(misnamed)
})

test.each(['decline', 'deny'])('a declined offer is not a denial, also as "%s"', (verb) => {
  for (const subject of ['monitoring/prometheus → every pod:9102', 'Group shop/part=search'])
    expect(parse(`${verb} 0123abcd ${subject}`).decisions).toMatchObject([{ isDecline: true }])
})
