/** Saves the map as a standalone SVG or PNG file in the current theme. */
import { download } from '../parts/download'

const properties = [
  'fill',
  'stroke',
  'stroke-width',
  'stroke-dasharray',
  'stroke-linecap',
  'opacity',
  'font-family',
  'font-variant-ligatures',
  'font-size',
  'font-weight',
  'text-anchor',
]
/** Browsers refuse larger canvases. */
const maxPixels = 8192

const margin = 16
const captionHeight = 20
const characterWidth = 7

/** `selection` says which traffic the map shows. */
export type MapPicture = { readonly svg: SVGSVGElement; readonly legend: HTMLElement; readonly selection: string }

export async function exportMap(picture: MapPicture, format: 'svg' | 'png'): Promise<void> {
  const file = new Blob([new XMLSerializer().serializeToString(withCaption(picture))], { type: 'image/svg+xml' })
  if (format === 'svg') return download('portolan-map.svg', file)
  const image = new Image()
  image.src = URL.createObjectURL(file)
  await image.decode()
  const scale = Math.min(2, maxPixels / Math.max(image.width, image.height))
  const canvas = new OffscreenCanvas(Math.ceil(image.width * scale), Math.ceil(image.height * scale))
  canvas.getContext('2d')?.drawImage(image, 0, 0, canvas.width, canvas.height)
  URL.revokeObjectURL(image.src)
  download('portolan-map.png', await canvas.convertToBlob())
}

/** Returns a copy of the SVG with computed styles as attributes, because the exported file has no style sheet. */
function standalone(svg: SVGSVGElement): SVGSVGElement {
  const copy = svg.cloneNode(true) as SVGSVGElement
  const copies = copy.querySelectorAll('*')
  for (const [index, element] of svg.querySelectorAll('*').entries()) {
    const style = getComputedStyle(element)
    for (const name of properties) copies[index]?.setAttribute(name, style.getPropertyValue(name))
  }
  for (const pulse of copy.querySelectorAll('.pulse')) pulse.remove()
  return copy
}

/** Returns the map with its selection and its legend below it, one entry on each line. */
function withCaption({ svg, legend, selection }: MapPicture): SVGSVGElement {
  const file = standalone(svg)
  const add = (name: string, attributes: Readonly<Record<string, string | number>>): Element => {
    const element = document.createElementNS(svg.namespaceURI, name)
    for (const [key, value] of Object.entries(attributes)) element.setAttribute(key, String(value))
    return file.appendChild(element)
  }
  const { color, fontFamily, backgroundColor } = getComputedStyle(document.body)
  const entries = [...legend.children].map((entry) => ({
    text: entry.textContent?.trim() ?? '',
    sample: entry.querySelector<SVGSVGElement>('svg.edge'),
  }))
  const lines = [{ text: selection, sample: null }, ...entries]
  const top = svg.height.baseVal.value
  for (const [index, { text, sample }] of lines.entries()) {
    const y = top + (index + 1) * captionHeight
    if (sample) add('g', { transform: `translate(${margin} ${y - 8})` }).append(standalone(sample))
    const x = sample ? margin + 30 : margin
    add('text', { x, y, fill: color, 'font-family': fontFamily, 'font-size': 12 }).textContent = text
  }
  const captionWidth = 2 * margin + 30 + characterWidth * Math.max(...lines.map(({ text }) => text.length))
  file.setAttribute('width', String(Math.max(svg.width.baseVal.value, captionWidth)))
  file.setAttribute('height', String(top + lines.length * captionHeight + margin))
  file.prepend(add('rect', { width: '100%', height: '100%', fill: backgroundColor }))
  return file
}
