import { render } from 'preact'
import { followStore } from './feed/live.ts'
import { App } from './frame/app.tsx'
import { pollCluster } from './cluster/cluster.ts'
import { language } from './words/words.ts'

document.documentElement.lang = language
const page = document.createElement('div')
page.className = 'page'
document.body.append(page)
render(<App />, page)
followStore()
void pollCluster()
