/** Accepts connections on a listener inherited from the parent's network namespace and relays them inside this one. */
import { connect } from 'node:net'

const [host, port] = process.argv.slice(2)
process.on('disconnect', () => process.exit())
process.on('message', (_, server) => {
  server.on('connection', (client) => {
    client.setNoDelay().on('error', () => {})
    // On Node 20, the first fetch() of a process never settles if its connection closes before the request is sent.
    client.once('data', (first) => {
      const target = connect({ host, port: Number(port), noDelay: true })
      client.on('error', () => target.destroy())
      target.on('error', () => client.destroy())
      target.write(first)
      client.pipe(target).pipe(client)
    })
  })
  process.send('ready')
})
