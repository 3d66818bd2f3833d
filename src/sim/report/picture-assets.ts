/** The lanes have the colours and fills of the web UI's timeline (src/ui/page.css). */
export const STYLE = `
:root { color-scheme: light dark; font: 14px/1.45 system-ui, sans-serif;
  --page: light-dark(#fff, #16181c); --panel: light-dark(#f6f7f8, #1d2025); --faint: light-dark(#626b75, #98a1ac);
  --accent: light-dark(#0b5cad, #7cb7f5); --warn: light-dark(#9a5b00, #e9ac4a); --bad: light-dark(#bd2424, #f28080) }
* { box-sizing: border-box }
body { margin: 16px; background: var(--page); color: light-dark(#1c2024, #e3e6ea) }
h1 { font-size: 18px; margin: 0 }
h2 { font-size: 14px; margin: 18px 0 0 }
p { margin: 2px 0 6px; color: var(--faint); font-size: 12px }
p span { white-space: nowrap }
p i { display: inline-block; width: 20px; height: 11px; margin: 0 4px 0 10px }
pre { margin: 6px 0; padding: 8px; background: var(--panel); font-size: 12px; white-space: pre-wrap; overflow-wrap: anywhere }
#chosen { position: sticky; bottom: 0; z-index: 5 }
#steps { --label: 58% }
#run { --label: 110px; overflow-x: auto }
.lane { display: grid; grid-template-columns: var(--label) 1fr; margin-bottom: 2px; font-size: 12px }
.label { position: sticky; left: 0; z-index: 4; padding-right: 8px; background: var(--page); overflow-wrap: anywhere }
#steps .label { padding-left: 24px; text-indent: -24px }
#steps .lane:has(span:not(:empty)) .label { text-align: right }
#steps .lane:has(.marked) .label { color: var(--bad) }
.track { position: relative; background: var(--panel); overflow: clip; border-right: 8px solid transparent; overflow-clip-margin: 8px }
.track > * { position: absolute; height: 18px; min-width: 2px; overflow: clip; white-space: nowrap; container-type: inline-size }
.track span { position: sticky; left: var(--label); margin-left: 3px; padding: 0 2px }
#steps .track span { position: static }
#steps .track > [title] { min-width: 5px }
@container (width < 14px) { .track span { display: none } }
.leader { background: var(--accent); color: var(--page) }
.follower { background: light-dark(#c9dff5, #2b4561) }
.learner { border: 1px solid var(--accent) }
.candidate { background: repeating-linear-gradient(90deg, var(--warn) 0 4px, transparent 0 6px) }
.leaderless { background: radial-gradient(var(--warn) 1px, transparent 1.4px) 0 0 / 6px 6px light-dark(#fcefd4, #3d2f16) }
.down { background: repeating-linear-gradient(135deg, var(--bad) 0 1.5px, transparent 2px 6px) light-dark(#fde7e7, #3d2022) }
.paused { border: 1px dotted var(--faint) }
:is(.candidate, .leaderless, .down) span { background: var(--page) }
.fault { background: light-dark(#fcefd4, #3d2f16); border-left: 3px solid var(--warn) }
.member { background: var(--accent) }
.ok { background: light-dark(#b9c0c8, #4a525c); border-left: 1px solid var(--faint) }
.fail { border: 1px solid var(--warn) }
.unknown { border: 1px dashed var(--faint) }
.marked { background: var(--bad); color: var(--page); outline: 2px solid var(--bad); z-index: 2 }
.related { outline: 2px solid var(--accent); z-index: 1 }
.track > .failure { height: 100%; border-left: 2px dotted var(--bad); pointer-events: none }
.tick { border-left: 1px solid var(--faint); color: var(--faint); width: 80px; padding-left: 3px }
`;

/** Zooms the lanes of the whole run around the chosen bar, which at first is the failure, and draws their axis. */
export const SCRIPT = `
const [run, zoom, chosen] = ['run', 'zoom', 'chosen'].map((id) => document.getElementById(id));
const axis = run.querySelector('.lane:last-child .track');
let centre = run.querySelector('.marked') ?? run.querySelector('.failure');
function drawAxis() {
  axis.replaceChildren();
  for (let x = run.scrollLeft; x < run.scrollLeft + run.clientWidth - 180; x += 140) {
    const textContent = ((x / axis.clientWidth) * run.dataset.seconds).toFixed(3) + ' s';
    axis.append(Object.assign(document.createElement('div'), { className: 'tick', textContent, style: 'left:' + x + 'px' }));
  }
}
zoom.oninput = () => {
  const middle = (run.scrollLeft + run.clientWidth / 2) / run.scrollWidth;
  run.firstElementChild.style.width = 100 * 2 ** zoom.value + '%';
  run.scrollLeft = (centre?.offsetLeft ?? middle * run.scrollWidth) - run.clientWidth / 2;
  drawAxis();
};
run.onclick = ({ target }) => {
  centre = target.closest('[title]');
  if (centre) chosen.textContent = centre.title;
};
run.onscroll = onresize = onload = drawAxis;
`;
