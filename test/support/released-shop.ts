/** The clusters whose policies are in test/recordings/0.12.0/meshes and test/recordings/0.12.0/overlays. */
import { withMesh } from '../simulation/mesh'
import type { Call, Mesh, World } from '../simulation/world'
import { call, shop } from './made-up-shop'

const lateCall = (client: string, server: string): Call => ({ ...call(client, server, 9187), days: [8] })

/** The shop, with a label for a group, and with two unexplained calls. */
export const releasedShop: World = {
  ...shop,
  workloads: shop.workloads.map((one) =>
    ['api', 'scraper'].includes(one.name) ? { ...one, labels: { role: 'reader' } } : one,
  ),
  calls: [...shop.calls, lateCall('shop/web', 'shop/db'), lateCall('edge/proxy', 'shop/db')],
}

export function releasedShopIn(kind: Mesh['kind']): World {
  return withMesh(releasedShop, { kind, namespaces: ['shop', 'edge'] })
}
