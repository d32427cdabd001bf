/** Sets the checkout up and starts a two-node Kubernetes lab with Portolan installed from the chart. */
import { buildProgram, installPackages, installSystemTools } from './setup.mjs'

installPackages()
buildProgram()
installSystemTools()
const { register } = await import('tsx/esm/api')
register()
await import('../test/lab/explore.ts')
