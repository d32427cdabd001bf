/** Switches between the light and dark themes. The default follows the operating system. */
import { Moon, Sun } from 'lucide-react'
import { type ReactNode, useLayoutEffect, useState, useSyncExternalStore } from 'react'
import { IconButton } from '../parts/controls'

const storageKey = 'portolan-theme'
const systemDark = matchMedia('(prefers-color-scheme: dark)')

function watchSystemTheme(changed: () => void): () => void {
  systemDark.addEventListener('change', changed)
  return () => systemDark.removeEventListener('change', changed)
}

export function ThemeButton(): ReactNode {
  const [chosen, setChosen] = useState(() => localStorage.getItem(storageKey))
  useLayoutEffect(() => {
    if (chosen !== null) document.documentElement.dataset.theme = chosen
  }, [chosen])
  const isSystemDark = useSyncExternalStore(watchSystemTheme, () => systemDark.matches)
  const isDark = chosen === null ? isSystemDark : chosen === 'dark'
  const other = isDark ? 'light' : 'dark'
  const toggle = (): void => {
    localStorage.setItem(storageKey, other)
    setChosen(other)
  }
  return <IconButton label={`Use the ${other} theme`} icon={isDark ? Sun : Moon} onClick={toggle} />
}
