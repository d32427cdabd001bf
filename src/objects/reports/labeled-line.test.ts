import { expect, test } from 'vitest'
import { parseLabeledLine } from './labeled-line'
import { symptomsIn } from './symptom-counter'

const packet = (
  prefix: string,
  ends = 'SRC=10.1.0.5 DST=10.1.0.9',
  rest = 'SPT=40001 DPT=8080 WINDOW=28400 RES=0x00 SYN',
) =>
  `Sep 10 12:23:31 node-a kernel: ${prefix} IN=cali1 OUT=cali2 MAC=ee:ee:ee ${ends} LEN=60 TTL=63 DF PROTO=TCP ${rest} URGP=0`

test.each([
  '{"level":"info","msg":"Flow Info:  ","Src IP":"10.1.0.5","Src Port":40001,"Dest IP":"10.1.0.9","Dest Port":8080,"Proto":"TCP","Verdict":"DENY"}',
  '{"level":"info","msg":"Flow Info: Src IP: 10.1.0.5 Src Port: 40001 Dest IP: 10.1.0.9 Dest Port: 8080 Proto TCP Verdict DENY Direction ingress"}',
  '{"dest_ip":"10.1.0.9","dest_name":"-","dest_port":8080,"source_ip":"10.1.0.5","proto":"tcp","action":"deny"}',
  'Node: node-b;SIP: 10.1.0.5;SPORT: 37758;DIP: 10.1.0.9;DPORT: 8080;PROTOCOL: TCP;PolicyVerdict: DENY',
  packet('DROP by policy shop/api'),
  packet('calico-drop:', 'SRC=10.1.0.9 DST=10.1.0.5', 'SPT=8080 DPT=40001 WINDOW=28400 RES=0x00 ACK SYN'),
])('a denial has its client, its server and its port: %s', (line) => {
  expect(symptomsIn(line)).toMatchObject([
    { clientAddress: '10.1.0.5', error: { id: 'connect-timeout', host: '10.1.0.9', port: 8080 } },
  ])
})

test('a record can have IPv6 and UDP', () => {
  const line = 'Src IP: fd00::5 Src Port: 40001 Dest IP: fd00::9 Dest Port: 53 Proto: UDP Verdict: DENY'
  expect(parseLabeledLine(line)).toMatchObject({ server: '[fd00::9]:53', error: { protocol: 'UDP' }, isDropped: true })
})

test.each([
  'Src IP: 10.1.0.5 Src Port: 40001 Dest IP: 10.1.0.9 Dest Port: 8080 Proto TCP Verdict ACCEPT',
  packet('calico-packet:'),
])('a record without a denial is not a dropped packet: %s', (line) => {
  expect(parseLabeledLine(line)).toMatchObject({ server: '10.1.0.9:8080', isDropped: false })
})

test("a program's own error is not a record of a flow", () => {
  expect(
    parseLabeledLine('src=10.1.0.5 dst=10.1.0.9 dest_port=80 proto=tcp error="connection refused"'),
  ).toBeUndefined()
})
