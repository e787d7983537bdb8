/** The storefront as a browser sees it. Its script places orders just as `curl` does. */

const STYLE = `
:root {
  color-scheme: light dark;
  --line: 1px solid light-dark(#e6e6ea, #2c2c32);
  --muted: light-dark(#61616b, #9f9faa);
  background: light-dark(#f4f4f5, #09090b);
  color: light-dark(#17171b, #ededf0);
  font: 14px/1.5 system-ui, sans-serif;
}
body { max-width: 720px; margin: 0 auto; padding: 32px 16px }
h1, h2, p { margin: 0 }
h1 { font-size: 20px }
h2 { font-size: 15px }
a { color: inherit; text-underline-offset: 3px }
header { display: flex; flex-wrap: wrap; align-items: center; justify-content: space-between; gap: 8px }
section { margin: 16px 0; padding: 20px; border: var(--line); border-radius: 12px; background: light-dark(#fff, #111114) }
.product { display: flex; flex-wrap: wrap; align-items: center; gap: 16px 32px }
.product div { flex: 1 1 240px }
svg { flex: 1 1 240px; height: 190px; border-radius: 8px; background: light-dark(#f6efe4, #25211b) }
#total { font-size: 36px; font-weight: 650; letter-spacing: -0.02em }
.note, th { color: var(--muted); font-weight: 400 }
button { margin-top: 16px; padding: 10px 24px; border: 0; border-radius: 6px; font: inherit; font-weight: 600; cursor: pointer;
  background: light-dark(#17171b, #ededf0); color: light-dark(#fff, #111114) }
input { accent-color: currentColor }
table { width: 100%; margin-top: 12px; border-collapse: collapse; table-layout: fixed; font-variant-numeric: tabular-nums }
th, td { padding: 8px 0; text-align: left }
td { border-top: var(--line) }
.remote { color: light-dark(#1d57d1, #8ab4ff); font-weight: 600 }
.failed { color: light-dark(#b91f27, #ff9592) }
@media (width < 520px) { table { font-size: 12px; table-layout: auto } tr > :first-child { display: none } }`;

const SCRIPT = `
const ROWS_MAX = 8;
const find = (id) => document.getElementById(id);

function addRow(...texts) {
  const row = find("orders").insertRow(0);
  for (const text of [new Date().toLocaleTimeString(), ...texts]) row.insertCell().append(text);
  find("orders").rows[ROWS_MAX]?.remove();
  return row;
}

async function placeOrder() {
  try {
    const response = await fetch("/");
    if (!response.ok) throw new Error(await response.text());
    const { total, discount, checkout, products, payments } = await response.json();
    find("total").textContent = total;
    find("discount").textContent = discount + " off";
    const row = addRow(total, checkout, products, payments);
    row.lastChild.classList.toggle("remote", payments.endsWith("dc2"));
  } catch (error) {
    const reason = error instanceof TypeError ? "the demo is not running" : error.message;
    Object.assign(addRow("Order failed: " + reason).lastChild, { colSpan: 4, className: "failed" });
  }
}

async function keepOrdering() {
  if (find("repeat").checked && !document.hidden) await placeOrder();
  setTimeout(keepOrdering, 1000);
}

find("buy").addEventListener("click", placeOrder);
keepOrdering();`;

const TEAPOT = `<svg viewBox="0 0 240 170" role="img" aria-label="A green teapot" fill="#2f7d57">
  <ellipse cx="122" cy="139" rx="62" ry="5" fill="#0002"/>
  <path d="M162 76c42-16 46 38 2 42" fill="none" stroke="#256646" stroke-width="9"/>
  <path d="M80 92C60 92 64 62 36 64c14 14 8 54 46 58z" fill="#256646"/>
  <path d="M94 60h56c30 20 30 62 0 78H94c-30-16-30-58 0-78zM96 57c8-17 44-17 52 0z"/>
  <circle cx="122" cy="39" r="7"/>
  <path d="M96 76q-11 11-10 26" fill="none" stroke="#fff6" stroke-width="4" stroke-linecap="round"/>
</svg>`;

/** Returns the page's HTML, with a link to the web UI at `uiUrl`. */
export const shopPage = (uiUrl: string): string => `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Teapot shop - Rollcall demo</title>
<link rel="icon" href="data:,">
<style>${STYLE}</style>
<header><h1>Teapot shop</h1><a href="${uiUrl}" target="_blank">Open Rollcall's web UI</a></header>
<main>
  <section class="product">
    ${TEAPOT}
    <div>
      <h2>Stoneware teapot</h2>
      <p id="total">…</p>
      <p id="discount" class="note">&nbsp;</p>
      <button id="buy">Buy now</button>
    </div>
  </section>
  <section>
    <header>
      <h2>Your orders</h2>
      <label><input id="repeat" type="checkbox" checked> Order every second</label>
    </header>
    <p class="note">Trigger a failure in the demo's terminal and watch other instances take over.</p>
    <table>
      <thead><tr><th>Time<th>Total<th>Checkout<th>Products<th>Payments</thead>
      <tbody id="orders"></tbody>
    </table>
  </section>
</main>
<script type="module">${SCRIPT}</script>
</html>
`;
