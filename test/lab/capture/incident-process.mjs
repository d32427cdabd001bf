/**
 * The programs of the incident test. `serve PLAN` listens on each port with one behavior, and `call PLAN` repeats each call.
 * A server behaves well until SIGUSR2, so that the agents first see it respond.
 */
import { createSocket } from 'node:dgram'
import { Resolver } from 'node:dns/promises'
import { connect, createServer } from 'node:net'

const [mode, plan] = [process.argv[2], JSON.parse(process.argv[3])]
const ignore = () => {}
let isBroken = false
process.on('SIGUSR2', () => {
  isBroken = true
})

const responders = {
  good: (socket) => socket.write('ok'),
  hung: (socket) => isBroken || socket.write('ok'),
  closes: (socket) => (isBroken ? socket.destroy() : socket.write('ok')),
  slow: (socket) => setTimeout(() => socket.write('ok'), isBroken ? 1500 : 0),
  large: (socket) => socket.write(Buffer.alloc(20_000)),
  forgets: (socket) => (socket.bytesRead > 1 ? socket.resetAndDestroy() : socket.write('ok')),
  expires: (socket) => socket.setTimeout(2000, () => socket.destroy()).write('ok'),
  /** It responds at once, except to a long poll. */
  mixed: (socket, data) => data.length === 1 && socket.write('ok'),
  sink: ignore,
  /** Like iperf3: it responds on a control connection, and closes an upload without a response. */
  uploads: (socket) => (socket.bytesRead === 1 ? socket.write('ok') : socket.bytesRead > 200_000 && socket.destroy()),
  poll: (socket) => setTimeout(() => socket.write('ok'), 3000),
}

function serve({ port, behavior, host = '::' }) {
  if (behavior === 'dns') {
    const udp = createSocket('udp4').on('message', (query, from) => {
      query[2] |= 0x80
      query[3] = query.includes('\x03api\x04data\x03svc') && !query.includes('\x03api\x04data\x04shop') ? 0 : 3
      udp.send(query, from.port, from.address)
    })
    udp.bind(port)
    return
  }
  const accept = (socket) => socket.on('error', ignore).on('data', (data) => responders[behavior](socket, data))
  createServer(accept).listen(port, host)
}

const open = ({ host, port, allowHalfOpen }) =>
  connect({ host, port, allowHalfOpen, noDelay: true }).on('error', ignore)
const closeAfter = (socket, millis) => setTimeout(() => socket.destroy(), millis)

function request(call, finish = (socket) => socket.destroy(), timeout = call.timeout ?? 4000) {
  const socket = open(call)
  socket.write('?')
  socket.on('data', () => socket.bytesRead >= (call.bytes ?? 1) && finish(socket))
  closeAfter(socket, timeout)
}

const pools = new Map()

/** Like a proxy: it sends each host a request on an idle connection, and opens one only if there is none. */
function keepsAlive({ hosts, port, size = 1, timeout = 4000 }) {
  for (const host of hosts) {
    const key = `${host} ${port}`
    const idle = pools.get(key) ?? pools.set(key, []).get(key)
    const socket = idle.pop() ?? open({ host, port })
    const timer = closeAfter(socket, timeout)
    socket.once('data', () => {
      clearTimeout(timer)
      idle.push(socket)
    })
    socket.write('?'.repeat(size))
  }
}

function cancelsPoll(call) {
  const poll = open(call).resume()
  poll.write('poll')
  closeAfter(poll, 1000)
}

const callers = {
  request,
  keepsAlive,
  cancelsPoll,
  resets: (call) => request(call, (socket) => socket.resetAndDestroy()),
  pauses: (call) => request(call, (socket) => setTimeout(() => socket.write('?'.repeat(call.size ?? 1)), 3000), 8000),
  /** A pool that does not watch its idle connections. */
  reuses: (call) =>
    request(
      { ...call, allowHalfOpen: true },
      (socket) => setTimeout(() => socket.write(Buffer.alloc(call.size)), 4000),
      6000,
    ),
  mixes(call) {
    request(call)
    cancelsPoll(call)
  },
  uploads(call) {
    request(call)
    open(call).resume().write(Buffer.alloc(300_000))
  },
  probes: (call) => {
    const socket = open(call).on('connect', () => closeAfter(socket, Math.random() < 0.5 ? 0 : 1000))
  },
  async resolves({ host, name }) {
    const resolver = new Resolver({ tries: 1 })
    resolver.setServers([host])
    for (const domain of ['.shop.svc.cluster.local', '.svc.cluster.local', '.cluster.local', '']) {
      const code = await resolver.resolve4(name + domain).catch((error) => error.code)
      if (code !== 'ENOTFOUND') return
    }
  },
}

function repeat(call) {
  const stream = call.behavior === 'stream' ? open(call).resume() : undefined
  setInterval(() => (stream ? stream.write('?') : callers[call.behavior](call)), call.every ?? 250)
}

for (const one of plan) (mode === 'serve' ? serve : repeat)(one)
console.log('ready')
