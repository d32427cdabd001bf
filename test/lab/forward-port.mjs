/** Accepts connections on a listener inherited from the parent's network namespace and relays them inside this one. */
import { connect } from 'node:net'

const [host, port] = process.argv.slice(2)
process.on('disconnect', () => process.exit())
process.on('message', (_, server) => {
  server.on('connection', (client) => {
    const target = connect({ host, port: Number(port), noDelay: true })
    client.setNoDelay()
    client.on('error', () => target.destroy())
    target.on('error', () => client.destroy())
    client.pipe(target).pipe(client)
  })
  process.send('ready')
})
