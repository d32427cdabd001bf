/** The web worker that lays out the map. */
import { type LayoutRequest, layOut } from './layout'

addEventListener('message', ({ data, ports }: MessageEvent<LayoutRequest>) => ports[0]?.postMessage(layOut(data)))
