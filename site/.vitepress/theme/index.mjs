/** The default theme of VitePress, with the fonts of the reader's system. */
import theme from "vitepress/theme-without-fonts";
import "./style.css";

export default theme;
