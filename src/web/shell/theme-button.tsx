/** Switches between the light and dark themes. The default follows the operating system. */
import { Moon, Sun } from 'lucide-react'
import { type ReactNode, useLayoutEffect, useState } from 'react'
import { IconButton } from '../parts/controls'

const storageKey = 'portolan-theme'

export function ThemeButton(): ReactNode {
  const [chosen, setChosen] = useState(() => localStorage.getItem(storageKey))
  useLayoutEffect(() => {
    if (chosen !== null) document.documentElement.dataset.theme = chosen
  }, [chosen])
  const isDark = chosen === null ? matchMedia('(prefers-color-scheme: dark)').matches : chosen === 'dark'
  const other = isDark ? 'light' : 'dark'
  const toggle = (): void => {
    localStorage.setItem(storageKey, other)
    setChosen(other)
  }
  return <IconButton label={`Use the ${other} theme`} icon={isDark ? Sun : Moon} onClick={toggle} />
}
