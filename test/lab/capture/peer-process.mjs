/** A lab host's traffic: TCP and UDP echo on 8080 and 40000, a silent UDP port 8125, DNS on 53, and a client driven by stdin. */
import { createSocket } from 'node:dgram'
import { Resolver } from 'node:dns/promises'
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import dns2 from 'dns2'

const ignore = () => {}
async function serveUdp(port, respond) {
  const socket = createSocket('udp6').bind(port)
  socket.on('message', (message, from) => respond && socket.send(respond(message), from.port, from.address))
  await once(socket, 'listening')
}

/** Every name is an alias of edge.cdn.test, which has the hub's addresses. */
function answerDns(message) {
  const response = dns2.Packet.createResponseFromRequest(dns2.Packet.parse(message))
  const [{ name, type }] = response.questions
  response.additionals = []
  response.answers.push(
    { name, type: 5, class: 1, ttl: 30, domain: 'edge.cdn.test' },
    { name: 'edge.cdn.test', type, class: 1, ttl: 30, address: type === 1 ? '192.168.77.1' : 'fd00:77::1' },
  )
  return response.toBuffer()
}

for (const port of [8080, 40000]) {
  await once(createServer((socket) => socket.on('error', ignore).pipe(socket)).listen(port), 'listening')
  await serveUdp(port, (message) => message)
}
await serveUdp(8125)
await serveUdp(53, answerDns)

const held = []
const commands = {
  async tcp({ host, port, localPort, hold, timeoutMs = 20_000 }) {
    const socket = connect({ host, port, localPort }).on('error', ignore)
    socket.write('x'.repeat(100))
    try {
      await once(socket, 'data', { signal: AbortSignal.timeout(timeoutMs) })
    } catch (error) {
      socket.destroy()
      throw error
    }
    if (hold) held.push(socket.resume())
    else if (localPort) await once(socket.resetAndDestroy(), 'close')
    else await once(socket.end().resume(), 'close')
  },
  async udp({ host, port, oneWay }) {
    const socket = createSocket(host.includes(':') ? 'udp6' : 'udp4')
    await new Promise((resolve) => socket.send('x'.repeat(100), port, host, resolve))
    if (!oneWay) await once(socket, 'message', { signal: AbortSignal.timeout(20_000) })
    // The socket stays open so that the next one gets another port.
    setTimeout(() => socket.close(), 30_000)
  },
  async resolve({ host, name, type }) {
    const resolver = new Resolver()
    resolver.setServers([host])
    await resolver.resolve(name, type)
  },
  async resume() {
    for (const socket of held) socket.write('more')
    await sleep(50)
  },
}

console.log('ready')
for await (const line of createInterface({ input: process.stdin })) {
  const { command, count = 1, ...options } = JSON.parse(line)
  try {
    for (let done = 0; done < count; done++) await commands[command](options)
    console.log('ok')
  } catch (error) {
    console.log(error.code === 'ABORT_ERR' ? 'timeout' : (error.code ?? error.message))
  }
}
process.exit()
