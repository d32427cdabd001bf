/** `npm run lab`: the shop's cluster with Portolan, a NetworkPolicy enforcer and steady traffic, until it is interrupted. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { whyUnavailable } from './binaries'
import { checkout } from './lab'
import { shopFile, startShopLab } from './shop/shop-lab'

const reason = whyUnavailable()
if (reason !== undefined) {
  console.error(`Cannot start the lab: ${reason}`)
  process.exit(2)
}
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit(0))

console.error('Starting Kubernetes, charts/portolan and the shop (about two minutes) ...')
const {
  lab,
  release,
  runner,
  env: inHub,
} = await startShopLab({ enforcement: { enabled: true } }, process.argv.includes('--delay') ? { podDelayMs: 1000 } : {})

const env = {
  ...inHub,
  KUBECONFIG: lab.kubeconfig,
  PORTOLAN_BROKER: release.brokerUrl,
  PORTOLAN_TOKEN: await release.token('admin'),
}
const envFile = join(lab.directory, 'env')
writeFileSync(
  envFile,
  Object.entries(env).reduce((text, [name, value]) => `${text}export ${name}='${value}'\n`, ''),
)
const [web] = runner.pods('web')

console.log(`
The lab is running. To remove it, press Ctrl-C or run: kill -INT ${process.pid}

  Web UI  ${release.brokerUrl}
  Token   ${env.PORTOLAN_TOKEN}
  Logs    ${runner.logDirectory}

In another root shell:

  source ${envFile}
  kubectl get pods -A -o wide
  portolan status
  portolan flows

Take the shop to default deny, and shut out sandbox/intruder. The lab's own enforcer applies the policies:

  portolan policy review ${join(lab.directory, 'policies')} -A --start edge --start shop --start data

Then make a call that was never recorded, or deploy a new service:

  ip netns exec ${web.node.netns} curl -i http://${web.ip}:8080/cart
  kubectl -n shop events --types=Warning
  kubectl apply -f ${shopFile('billing.yaml')}

Break a Service, find the cause, and repair it:

  kubectl -n data patch svc redis -p '{"spec":{"ports":[{"port":6379,"targetPort":6380}]}}'
  sleep 10; portolan check --broker
  kubectl -n data patch svc redis -p '{"spec":{"ports":[{"port":6379,"targetPort":6379}]}}'

Put a pod of shop/web under a TrafficPolicy, which cuts it off from shop/api:

  kubectl apply -f ${join(checkout, 'samples/enforcement')}
  kubectl -n shop annotate pod ${web.name} portolan.dev/attachment=web
  kubectl -n shop get trafficpolicybindings

Run a command in the network of a pod or node:
`)
for (const { name, ip, netns } of [...runner.pods(), ...lab.nodes]) {
  console.log(`  ${name.padEnd(28)}${ip.padEnd(15)}ip netns exec ${netns}`)
}
