/** `npm run lab -- --bare`: the shop's cluster without Portolan, in which to try `portolan record`. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { whyUnavailable } from './binaries'
import { shopFile, startBareShop } from './shop/shop-lab'

const reason = whyUnavailable()
if (reason !== undefined) {
  console.error(`Cannot start the lab: ${reason}`)
  process.exit(2)
}
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit(0))

console.error('Starting Kubernetes and the shop (about a minute) ...')
const { lab, runner, env } = await startBareShop()

const enter = join(lab.directory, 'enter')
const variables = `PATH='${env.PATH}' KUBECONFIG='${join(lab.directory, 'admin.conf')}'`
const script = `#!/bin/sh\n[ $# != 0 ] || set -- bash --norc\nexec ip netns exec ${lab.hub.netns} env ${variables} "$@"\n`
writeFileSync(enter, script, { mode: 0o755 })

console.log(`
The lab is running. To remove it, press Ctrl-C or run: kill -INT ${process.pid}

As root, open a shell in the lab's network, which has no route out. It has portolan, kubectl and a kubeconfig:

  ${enter}

Put a command after that path to run only it. For example:

  ${enter} portolan record
  ${enter} portolan record --yes --allow tested -- ${shopFile('bin/shop-tests')}

The shop has an intruder, which reads Redis. With --allow tested, it would get a rule too, so first run:

  ${enter} kubectl scale deploy/intruder -n sandbox --replicas=0

Each client prints ok or failed for each request, into a file in ${runner.logDirectory}
`)
