/*! Generated from the directory `viewer` by `npm run build`. Do not edit.

Includes preact 10.29.8

The MIT License (MIT)

Copyright (c) 2015-present Jason Miller

Permission is hereby granted, free of charge, to any person obtaining a copy
of this software and associated documentation files (the "Software"), to deal
in the Software without restriction, including without limitation the rights
to use, copy, modify, merge, publish, distribute, sublicense, and/or sell
copies of the Software, and to permit persons to whom the Software is
furnished to do so, subject to the following conditions:

The above copyright notice and this permission notice shall be included in all
copies or substantial portions of the Software.

THE SOFTWARE IS PROVIDED "AS IS", WITHOUT WARRANTY OF ANY KIND, EXPRESS OR
IMPLIED, INCLUDING BUT NOT LIMITED TO THE WARRANTIES OF MERCHANTABILITY,
FITNESS FOR A PARTICULAR PURPOSE AND NONINFRINGEMENT. IN NO EVENT SHALL THE
AUTHORS OR COPYRIGHT HOLDERS BE LIABLE FOR ANY CLAIM, DAMAGES OR OTHER
LIABILITY, WHETHER IN AN ACTION OF CONTRACT, TORT OR OTHERWISE, ARISING FROM,
OUT OF OR IN CONNECTION WITH THE SOFTWARE OR THE USE OR OTHER DEALINGS IN THE
SOFTWARE.
*/
"use strict";(()=>{var ge,S,pt,xn,z,at,ft,mt,De,pe,oe,dt,Ue,Ve,We,kn,de={},he=[],Mn=/acit|ex(?:s|g|n|p|$)|rph|grid|ows|mnc|ntw|ine[ch]|zoo|^ord|itera/i,be=Array.isArray;function W(t,e){
for(var n in e)t[n]=e[n];return t}function Be(t){t&&t.parentNode&&t.parentNode.removeChild(t)}function En(t,e,n){var r,i,o,s={};for(o in e)o=="key"?r=e[o]:o=="r\
ef"?i=e[o]:s[o]=e[o];if(arguments.length>2&&(s.children=arguments.length>3?ge.call(arguments,2):n),typeof t=="function"&&t.defaultProps!=null)for(o in t.defaultProps)
s[o]===void 0&&(s[o]=t.defaultProps[o]);return fe(t,s,r,i,null)}function fe(t,e,n,r,i){var o={type:t,props:e,key:n,ref:r,__k:null,__:null,__b:0,__e:null,__c:null,
constructor:void 0,__v:i??++pt,__i:-1,__u:0};return i==null&&S.vnode!=null&&S.vnode(o),o}function R(t){return t.children}function me(t,e){this.props=t,this.context=e}function K(t,e){if(e==null)return t.__?K(t.__,t.__i+1):null;for(var n;e<t.__k.length;e++)
if((n=t.__k[e])!=null&&n.__e!=null)return n.__e;return typeof t.type=="function"?K(t):null}function $n(t){if(t.__P&&t.__d){var e=t.__v,n=e.__e,r=[],i=[],o=W({},
e);o.__v=e.__v+1,S.vnode&&S.vnode(o),Ge(t.__P,o,e,t.__n,t.__P.namespaceURI,32&e.__u?[n]:null,r,n??K(e),!!(32&e.__u),i),o.__v=e.__v,o.__.__k[o.__i]=o,yt(r,o,i),e.
__e=e.__=null,o.__e!=n&&ht(o)}}function ht(t){if((t=t.__)!=null&&t.__c!=null)return t.__e=t.__c.base=null,t.__k.some(function(e){if(e!=null&&e.__e!=null)return t.
__e=t.__c.base=e.__e}),ht(t)}function lt(t){(!t.__d&&(t.__d=!0)&&z.push(t)&&!_e.__r++||at!=S.debounceRendering)&&((at=S.debounceRendering)||ft)(_e)}function _e(){
try{for(var t,e=1;z.length;)z.length>e&&z.sort(mt),t=z.shift(),e=z.length,$n(t)}finally{z.length=_e.__r=0}}function _t(t,e,n,r,i,o,s,c,u,l,f){var d,p,m,h,g,_,b=r&&
r.__k||he,y=e.length;for(u=Rn(n,e,b,u,y),d=0;d<y;d++)(m=n.__k[d])!=null&&(p=m.__i!=-1&&b[m.__i]||de,m.__i=d,_=Ge(t,m,p,i,o,s,c,u,l,f),h=m.__e,m.ref&&p.ref!=m.ref&&
(p.ref&&ze(p.ref,null,m),f.push(m.ref,m.__c||h,m)),g==null&&h!=null&&(g=h),4&m.__u?(u=gt(m,u,t),p.__e&&(p.__e=null)):typeof m.type=="function"&&_!==void 0?u=_:h&&
(u=h.nextSibling),m.__u&=-7);return n.__e=g,u}function Rn(t,e,n,r,i){var o,s,c,u,l,f=n.length,d=f,p=0;for(t.__k=new Array(i),o=0;o<i;o++)(s=e[o])!=null&&typeof s!=
"boolean"&&typeof s!="function"?(typeof s=="string"||typeof s=="number"||typeof s=="bigint"||s.constructor==String?s=t.__k[o]=fe(null,s,null,null,null):be(s)?s=
t.__k[o]=fe(R,{children:s},null,null,null):s.constructor===void 0&&s.__b>0?s=t.__k[o]=fe(s.type,s.props,s.key,s.ref?s.ref:null,s.__v):t.__k[o]=s,u=o+p,s.__=t,s.
__b=t.__b+1,c=null,(l=s.__i=An(s,n,u,d))!=-1&&(d--,(c=n[l])&&(c.__u|=2)),c==null||c.__v==null?(l==-1&&(i>f?p--:i<f&&p++),typeof s.type!="function"&&(s.__u|=4)):
l!=u&&(l==u-1?p--:l==u+1?p++:(l>u?p--:p++,s.__u|=4))):t.__k[o]=null;if(d)for(o=0;o<f;o++)(c=n[o])!=null&&(2&c.__u)==0&&(c.__e==r&&(r=K(c)),wt(c,c));return r}function gt(t,e,n){
var r,i;if(typeof t.type=="function"){for(r=t.__k,i=0;r&&i<r.length;i++)r[i]&&(r[i].__=t,e=gt(r[i],e,n));return e}t.__e!=e&&(e&&t.type&&!e.parentNode&&(e=K(t)),
e=n.insertBefore(t.__e,e||null));do e=e&&e.nextSibling;while(e!=null&&e.nodeType==8);return e}function An(t,e,n,r){var i,o,s,c=t.key,u=t.type,l=e[n],f=l!=null&&(2&l.__u)==0;if(l===null&&c==null||f&&c==l.key&&u==l.type)return n;if(r>(f?1:0)){for(i=n-1,o=n+
1;i>=0||o<e.length;)if((l=e[s=i>=0?i--:o++])!=null&&(2&l.__u)==0&&c==l.key&&u==l.type)return s}return-1}function ct(t,e,n){e[0]=="-"?t.setProperty(e,n??""):t[e]=
n==null?"":typeof n!="number"||Mn.test(e)?n:n+"px"}function ue(t,e,n,r,i){var o,s;e:if(e=="style")if(typeof n=="string")t.style.cssText=n;else{if(typeof r=="str\
ing"&&(t.style.cssText=r=""),r)for(e in r)n&&e in n||ct(t.style,e,"");if(n)for(e in n)r&&n[e]==r[e]||ct(t.style,e,n[e])}else if(e[0]=="o"&&e[1]=="n")o=e!=(e=e.replace(
dt,"$1")),s=e.toLowerCase(),e=s in t||e=="onFocusOut"||e=="onFocusIn"?s.slice(2):e.slice(2),t.l||(t.l={}),t.l[e+o]=n,n?r?n[oe]=r[oe]:(n[oe]=Ue,t.addEventListener(
e,o?We:Ve,o)):t.removeEventListener(e,o?We:Ve,o);else{if(i=="http://www.w3.org/2000/svg")e=e.replace(/xlink(H|:h)/,"h").replace(/sName$/,"s");else if(e!="width"&&
e!="height"&&e!="href"&&e!="list"&&e!="form"&&e!="tabIndex"&&e!="download"&&e!="rowSpan"&&e!="colSpan"&&e!="role"&&e!="popover"&&e in t)try{t[e]=n??"";break e}catch{}
typeof n=="function"||(n==null||n===!1&&e[4]!="-"?t.removeAttribute(e):t.setAttribute(e,e=="popover"&&n==1?"":n))}}function ut(t){return function(e){if(this.l){
var n=this.l[e.type+t];if(e[pe]==null)e[pe]=Ue++;else if(e[pe]<n[oe])return;return n(S.event?S.event(e):e)}}}function Ge(t,e,n,r,i,o,s,c,u,l){var f,d,p,m,h,g,_,
b,y,w,M,x,v,T,O,G,H=e.type;if(e.constructor!==void 0)return null;128&n.__u&&(u=!!(32&n.__u),o=[c=e.__e=n.__e]),(f=S.__b)&&f(e);e:if(typeof H=="function"){d=s.length;
try{if(y=e.props,w=H.prototype&&H.prototype.render,M=(f=H.contextType)&&r[f.__c],x=f?M?M.props.value:f.__:r,n.__c?b=(p=e.__c=n.__c).__=p.__E:(w?e.__c=p=new H(y,
x):(e.__c=p=new me(y,x),p.constructor=H,p.render=Tn),M&&M.sub(p),p.state||(p.state={}),p.__n=r,m=p.__d=!0,p.__h=[],p._sb=[]),w&&p.__s==null&&(p.__s=p.state),w&&
H.getDerivedStateFromProps!=null&&(p.__s==p.state&&(p.__s=W({},p.__s)),W(p.__s,H.getDerivedStateFromProps(y,p.__s))),h=p.props,g=p.state,p.__v=e,m)w&&H.getDerivedStateFromProps==
null&&p.componentWillMount!=null&&p.componentWillMount(),w&&p.componentDidMount!=null&&p.__h.push(p.componentDidMount);else{if(w&&H.getDerivedStateFromProps==null&&
y!==h&&p.componentWillReceiveProps!=null&&p.componentWillReceiveProps(y,x),e.__v==n.__v||!p.__e&&p.shouldComponentUpdate!=null&&p.shouldComponentUpdate(y,p.__s,
x)===!1){e.__v!=n.__v&&(p.props=y,p.state=p.__s,p.__d=!1),e.__e=n.__e,e.__k=n.__k,e.__k.some(function(V){V&&(V.__=e)}),he.push.apply(p.__h,p._sb),p._sb=[],p.__h.
length&&s.push(p),c=K(n);break e}p.componentWillUpdate!=null&&p.componentWillUpdate(y,p.__s,x),w&&p.componentDidUpdate!=null&&p.__h.push(function(){p.componentDidUpdate(
h,g,_)})}if(p.context=x,p.props=y,p.__P=t,p.__e=!1,v=S.__r,T=0,w)p.state=p.__s,p.__d=!1,v&&v(e),f=p.render(p.props,p.state,p.context),he.push.apply(p.__h,p._sb),
p._sb=[];else do p.__d=!1,v&&v(e),f=p.render(p.props,p.state,p.context),p.state=p.__s;while(p.__d&&++T<25);p.state=p.__s,p.getChildContext!=null&&(r=W(W({},r),p.
getChildContext())),w&&!m&&p.getSnapshotBeforeUpdate!=null&&(_=p.getSnapshotBeforeUpdate(h,g)),O=f!=null&&f.type===R&&f.key==null?vt(f.props.children):f,c=_t(t,
be(O)?O:[O],e,n,r,i,o,s,c,u,l),p.base=e.__e,e.__u&=-161,p.__h.length&&s.push(p),b&&(p.__E=p.__=null)}catch(V){if(s.length=d,e.__v=null,u||o!=null){if(V.then){for(e.
__u|=u?160:128;c&&c.nodeType==8&&c.nextSibling;)c=c.nextSibling;o!=null&&(o[o.indexOf(c)]=null),e.__e=c}else if(o!=null)for(G=o.length;G--;)Be(o[G])}else e.__e=
n.__e;e.__k==null&&(e.__k=n.__k||[]),V.then||bt(e),S.__e(V,e,n)}}else o==null&&e.__v==n.__v?(e.__k=n.__k,e.__e=n.__e):c=e.__e=Cn(n.__e,e,n,r,i,o,s,u,l);return(f=
S.diffed)&&f(e),128&e.__u?void 0:c}function bt(t){t&&(t.__c&&(t.__c.__e=!0),t.__k&&t.__k.some(bt))}function yt(t,e,n){for(var r=0;r<n.length;r++)ze(n[r],n[++r],
n[++r]);S.__c&&S.__c(e,t),t.some(function(i){try{t=i.__h,i.__h=[],t.some(function(o){o.call(i)})}catch(o){S.__e(o,i.__v)}})}function vt(t){return typeof t!="obj\
ect"||t==null||t.__b>0?t:be(t)?t.map(vt):t.constructor!==void 0?null:W({},t)}function Cn(t,e,n,r,i,o,s,c,u){var l,f,d,p,m,h,g,_=n.props||de,b=e.props,y=e.type;if(y==
"svg"?i="http://www.w3.org/2000/svg":y=="math"?i="http://www.w3.org/1998/Math/MathML":i||(i="http://www.w3.org/1999/xhtml"),o!=null){for(l=0;l<o.length;l++)if((m=
o[l])&&"setAttribute"in m==!!y&&(y?m.localName==y:m.nodeType==3)){t=m,o[l]=null;break}}if(t==null){if(y==null)return document.createTextNode(b);t=document.createElementNS(
i,y,b.is&&b),c&&(S.__m&&S.__m(e,o),c=!1),o=null}if(y==null)_===b||c&&t.data==b||(t.data=b);else{if(o=y=="textarea"&&b.defaultValue!=null?null:o&&ge.call(t.childNodes),
!c&&o!=null)for(_={},l=0;l<t.attributes.length;l++)_[(m=t.attributes[l]).name]=m.value;for(l in _)m=_[l],l=="dangerouslySetInnerHTML"?d=m:l=="children"||l in b||
l=="value"&&"defaultValue"in b||l=="checked"&&"defaultChecked"in b||ue(t,l,null,m,i);for(l in b)m=b[l],l=="children"?p=m:l=="dangerouslySetInnerHTML"?f=m:l=="va\
lue"?h=m:l=="checked"?g=m:c&&typeof m!="function"||_[l]===m||ue(t,l,m,_[l],i);if(f)c||d&&(f.__html==d.__html||f.__html==t.innerHTML)||(t.innerHTML=f.__html),e.__k=
[];else if(d&&(t.innerHTML=""),_t(e.type=="template"?t.content:t,be(p)?p:[p],e,n,r,y=="foreignObject"?"http://www.w3.org/1999/xhtml":i,o,s,o?o[0]:n.__k&&K(n,0),
c,u),o!=null)for(l=o.length;l--;)Be(o[l]);c&&y!="textarea"||(l="value",y=="progress"&&h==null?t.removeAttribute("value"):h!=null&&(h!==t[l]||y=="progress"&&!h||
y=="option"&&h!=_[l])&&ue(t,l,h,_[l],i),l="checked",g!=null&&g!=t[l]&&ue(t,l,g,_[l],i))}return t}function ze(t,e,n){try{if(typeof t=="function"){var r=typeof t.
__u=="function";r&&t.__u(),r&&e==null||(t.__u=t(e))}else t.current=e}catch(i){S.__e(i,n)}}function wt(t,e,n){var r,i;if(S.unmount&&S.unmount(t),(r=t.ref)&&(r.current&&
r.current!=t.__e||ze(r,null,e)),(r=t.__c)!=null){if(r.componentWillUnmount)try{r.componentWillUnmount()}catch(o){S.__e(o,e)}r.base=r.__P=r.__n=null}if(r=t.__k)for(i=
0;i<r.length;i++)r[i]&&wt(r[i],e,n||typeof t.type!="function");n||Be(t.__e),t.__c=t.__=t.__e=void 0}function Tn(t,e,n){return this.constructor(t,n)}function se(t,e,n){
var r,i,o,s;e==document&&(e=document.documentElement),S.__&&S.__(t,e),i=(r=typeof n=="function")?null:n&&n.__k||e.__k,o=[],s=[],Ge(e,t=(!r&&n||e).__k=En(R,null,
[t]),i||de,de,e.namespaceURI,!r&&n?[n]:i?null:e.firstChild?ge.call(e.childNodes):null,o,!r&&n?n:i?i.__e:e.firstChild,r,s),yt(o,t,s),t.props.children=null}ge=he.slice,S={__e:function(t,e,n,r){for(var i,o,s;e=e.__;)if((i=e.__c)&&!i.__)try{if((o=i.constructor)&&o.getDerivedStateFromError!=null&&(i.setState(o.getDerivedStateFromError(
t)),s=i.__d),i.componentDidCatch!=null&&(i.componentDidCatch(t,r||{}),s=i.__d),s)return i.__E=i}catch(c){t=c}throw t}},pt=0,xn=function(t){return t!=null&&t.constructor===
void 0},me.prototype.setState=function(t,e){var n;n=this.__s!=null&&this.__s!=this.state?this.__s:this.__s=W({},this.state),typeof t=="function"&&(t=t(W({},n),this.
props)),t&&W(n,t),t!=null&&this.__v&&(e&&this._sb.push(e),lt(this))},me.prototype.forceUpdate=function(t){this.__v&&(this.__e=!0,t&&this.__h.push(t),lt(this))},
me.prototype.render=R,z=[],ft=typeof Promise=="function"?Promise.prototype.then.bind(Promise.resolve()):setTimeout,mt=function(t,e){return t.__v.__b-e.__v.__b},
_e.__r=0,De=Math.random().toString(8),pe="__d"+De,oe="__a"+De,dt=/(PointerCapture)$|Capture$/i,Ue=0,Ve=ut(!1),We=ut(!0),kn=0;var J,$,Xe,St,ve=0,Ct=[],A=S,xt=A.__b,kt=A.__r,Mt=A.diffed,Et=A.__c,$t=A.unmount,Rt=A.__;function ie(t,e){A.__h&&A.__h($,t,ve||e),ve=0;var n=$.__H||($.__H={__:[],
__h:[]});return t>=n.__.length&&n.__.push({}),n.__[t]}function k(t){return ve=1,Ln(Lt,t)}function Ln(t,e,n){var r=ie(J++,2);if(r.t=t,!r.__c&&(r.__=[n?n(e):Lt(void 0,
e),function(c){var u=r.__N?r.__N[0]:r.__[0],l=r.t(u,c);u!==l&&(r.__N=[l,r.__[1]],r.__c.setState({}))}],r.__c=$,!$.__f)){var i=function(c,u,l){if(!r.__c.__H)return!0;
var f=!1,d=r.__c.props!==c;if(r.__c.__H.__.some(function(m){if(m.__N){f=!0;var h=m.__[0];m.__=m.__N,m.__N=void 0,h!==m.__[0]&&(d=!0)}}),o){var p=o.call(this,c,u,
l);return f?p||d:p}return!f||d};$.__f=!0;var o=$.shouldComponentUpdate,s=$.componentWillUpdate;$.componentWillUpdate=function(c,u,l){if(this.__e){var f=o;o=void 0,
i(c,u,l),o=f}s&&s.call(this,c,u,l)},$.shouldComponentUpdate=i}return r.__N||r.__}function D(t,e){var n=ie(J++,3);!A.__s&&qe(n.__H,e)&&(n.__=t,n.u=e,$.__H.__h.push(
n))}function Y(t,e){var n=ie(J++,4);!A.__s&&qe(n.__H,e)&&(n.__=t,n.u=e,$.__h.push(n))}function U(t){return ve=5,C(function(){return{current:t}},[])}function C(t,e){var n=ie(J++,7);return qe(n.__H,e)&&(n.__=t(),n.__H=e,n.__h=t),n.__}function Tt(t){var e=ie(J++,10),n=k();return e.__=t,$.componentDidCatch||($.componentDidCatch=function(r,i){e.__&&e.__(r,i),n[1](r)}),[n[0],function(){n[1](void 0)}]}function Pn(){for(var t;t=Ct.shift();){var e=t.__H;if(t.__P&&e)try{e.__h.some(ye),e.__h.some(je),e.__h=[]}catch(n){e.__h=[],A.__e(n,t.__v)}}}A.__b=function(t){$=
null,xt&&xt(t)},A.__=function(t,e){t&&e.__k&&e.__k.__m&&(t.__m=e.__k.__m),Rt&&Rt(t,e)},A.__r=function(t){kt&&kt(t),J=0;var e=($=t.__c).__H;e&&(Xe===$?(e.__h=[],
$.__h=[],e.__.some(function(n){n.__N&&(n.__=n.__N),n.u=n.__N=void 0})):(e.__h.some(ye),e.__h.some(je),e.__h=[],J=0)),Xe=$},A.diffed=function(t){Mt&&Mt(t);var e=t.
__c;e&&e.__H&&(e.__H.__h.length&&(Ct.push(e)!==1&&St===A.requestAnimationFrame||((St=A.requestAnimationFrame)||Nn)(Pn)),e.__H.__.some(function(n){n.u&&(n.__H=n.
u,n.u=void 0)})),Xe=$=null},A.__c=function(t,e){e.some(function(n){try{n.__h.some(ye),n.__h=n.__h.filter(function(r){return!r.__||je(r)})}catch(r){e.some(function(i){
i.__h&&(i.__h=[])}),e=[],A.__e(r,n.__v)}}),Et&&Et(t,e)},A.unmount=function(t){$t&&$t(t);var e,n=t.__c;n&&n.__H&&(n.__H.__.some(function(r){try{ye(r)}catch(i){e=
i}}),n.__H=void 0,e&&A.__e(e,n.__v))};var At=typeof requestAnimationFrame=="function";function Nn(t){var e,n=function(){clearTimeout(r),At&&cancelAnimationFrame(
e),setTimeout(t)},r=setTimeout(n,35);At&&(e=requestAnimationFrame(n))}function ye(t){var e=$,n=t.__c;typeof n=="function"&&(t.__c=void 0,n()),$=e}function je(t){
var e=$;t.__c=t.__(),$=e}function qe(t,e){return!t||t.length!==e.length||e.some(function(n,r){return n!==t[r]})}function Lt(t,e){return typeof e=="function"?e(t):
e}function X(t){if(typeof t=="object")return Array.isArray(t)?t:"set"in t?t.set:"map"in t?t.map:void 0}function B(t){return typeof t=="object"&&"map"in t&&!Array.
isArray(t)}function Q(t){return typeof t=="object"&&"set"in t}function we(t,e){return B(t)?t.map[e]?.[1]:X(t)?.[e]}function Z(t){return Array.isArray(t)?t.map(Z):
B(t)?{map:t.map.map(([e,n])=>[e,Z(n)])}:Q(t)?{set:t.set.map(Z)}:t}function Pt(t){return typeof t=="string"&&/^\w*[A-Za-z]\w*$/.test(t)}function ae(t){return Pt(
t)?`.${t}`:`[${N(t,60)}]`}function Se(t,e){return B(t)?ae(t.map[e]?.[0]??e):Q(t)?"{\u2026}":`[${e+1}]`}function P(t,e){return t.length<=e?t:`${t.slice(0,Math.max(
0,e-1)).replace(/[\ud800-\udbff]$/,"")}\u2026`}function E(t){let e=n=>`\\u${n.charCodeAt(0).toString(16).padStart(4,"0")}`;return t.replace(/(?![\n\t])[\p{Cc}\p{Cs}\p{Bidi_Control}\u2028\u2029\ufffe\uffff]/gu,
e)}function N(t,e=1/0){let n="",r=(s,c,u,l,f)=>{n+=s;for(let[d,p]of c.entries()){if(n.length>e)return;d>0&&(n+=u),f(p)}n+=l},i=s=>{typeof s=="boolean"?n+=s?"TRU\
E":"FALSE":typeof s=="number"?n+=String(s):typeof s=="string"?n+=E(JSON.stringify(P(s,e))):Array.isArray(s)?r("<<",s,", ",">>",i):"set"in s?r("{",s.set,", ","}",
i):"map"in s?o(s.map):n+=E(P("model"in s?s.model:s.text,e))},o=s=>{s.length===0?n+="<<>>":s.slice(0,e).every(([c])=>Pt(c))?r("[",s,", ","]",([c,u])=>{n+=`${c} |\
-> `,i(u)}):r("(",s," @@ ",")",([c,u])=>{i(c),n+=" :> ",i(u)})};return i(t),P(n,e)}var ke=class{constructor(e,n){this.steps=n;this.state=e.map(({initial:r})=>r===void 0?void 0:Z(r))}steps;state;log=[];starts=[];seek(e){for(this.starts.length>e+
1&&(this.undo(this.starts[e+1]??0),this.starts.length=e+1);this.starts.length<=e;){let n=this.steps[this.starts.length]?.changes??[];this.starts.push(this.log.length);
for(let r of n)this.apply(r)}}edits(e){return this.seek(e-1),this.starts.push(this.log.length),this.applyAll(this.steps[e]?.changes??[])}preview(e,n,r){this.seek(
e);let i=this.log.length,o=r(this.applyAll(n));return this.undo(i),o}marks(){let e=()=>({children:new Map,removed:[]}),n=e(),r=this.starts.at(-1)??0;for(let[i,o]of(this.
steps[this.starts.length-1]?.changes??[]).entries()){let s=n;for(let m of[o[0],...o[1]]){let h=s.children.get(m)??e();s.children.set(m,h),s=h}let c=this.log[r+i]?.
removed??[];if(o.length===3){s.action||Object.assign(s,{action:"replace",before:c[0]});continue}let[,,u,l,f]=o,d=[...s.children].filter(([m])=>m<u||m>=u+l),p=f.
length-l;s.children=new Map(d.map(([m,h])=>[m<u?m:m+p,h]));for(let m of f.keys())s.children.set(u+m,{...e(),action:"insert"});for(let m of c)m!==void 0&&s.removed.
push(m)}return n}applyAll(e){return e.flatMap(n=>{let r=n[0],i=this.state[r],o="";for(let u of n[1])o+=Se(i,u),i=we(i,u);let s=this.apply(n);if(n.length===3)return[
{variable:r,path:o,action:"replace",before:i,after:n[2]}];let c=(u,l)=>B(i)?[o+ae(u[0]),u[1]]:[Q(i)?o:`${o}[${n[2]+l+1}]`,u];return[...s.map(c).map(([u,l])=>({variable:r,
path:u,action:"remove",before:l})),...n[4].map(c).map(([u,l])=>({variable:r,path:u,action:"insert",after:l}))]})}apply(e){let n=this.state,r=e[0];for(let o of e[1]){
let s=n[r];[n,r]=B(s)?[s.map[o]??[],1]:[X(s)??[],o]}let i=e.length===3?Ke(n,r,1,[Z(e[2])]):Ke(X(n[r])??[],e[2],e[3],e[4].map(Z));return this.log.push(i),i.removed}undo(e){
for(let{array:n,at:r,inserted:i,removed:o}of this.log.splice(e).reverse())Ke(n,r,i,o)}},xe=1e4;function Ke(t,e,n,r){let i=t.splice(e,n,...r.slice(0,xe));for(let o=xe;o<
r.length;o+=xe)t.splice(e+o,0,...r.slice(o,o+xe));return{array:t,at:e,inserted:r.length,removed:i}}var Me=class{constructor(e){this.document=e;this.files=(e.sources??[]).map(({text:n})=>n.split(/\r?\n/))}document;files;comments=new Map;span(e){return e===void 0?
void 0:this.document.spans?.[e]}name(e){return this.document.sources?.[e]?.name.replace(/^.*[/\\]/,"")??""}lines(e){return this.files[e]??[]}body(e){return this.
span(e.label===void 0?void 0:this.document.labels?.[e.label]?.span)}caption(e){let n=this.body(e),r=e.branches?.find(({text:i,span:o})=>i.startsWith("either")&&
te(n,this.span(o)))?.span;if(r!==void 0)return this.comments.has(r)||this.comments.set(r,this.openingComment(r)),this.comments.get(r)}endOfSection([e,n,,r]){let i=c=>/^\s*\w+:[+-]?(\s|$)/.
test(c),o=this.lines(e),s=i(o[n-1]??"")?o.slice(n,r).findIndex(i):-1;return s<0?r:n+s}definition([e,n]){let r=this.lines(e);for(let i=n;i>0;i-=1){let o=/^\s*((?:mapping\s+macro|macro|procedure|archetype)\s+\w+)/.
exec(r[i-1]??"")?.[1];if(o)return{line:i,heading:o}}}openingComment(e){let[n,r]=this.span(e)??[0,0],i=this.lines(n),o=u=>/^\s*\\\*+\s*(.*)$/.exec(i[u-1]??"")?.[1],
s=/^\s*(\}\s*)?(either|or)?\s*\{?\s*$/.test(i[r-1]??"")?r+1:r;for(;o(s-1)!==void 0;)s-=1;let c=[];for(let u=s;o(u)!==void 0;u+=1)c.push(o(u));return c.join(" ").
split(/\.(?:\s|$)/)[0]||void 0}};function te(t,e){return!!t&&!!e&&t[0]===e[0]&&t[1]<=e[1]&&e[3]<=t[3]}var ne=class{constructor(e){this.document=e;if(e.format!=="mpcal-run"||e.version!==1)throw new Error(`expected version 1 of the format mpcal-run, found version ${e.
version} of ${e.format}`);this.steps=e.steps??[],this.lanes=e.lanes??[],this.variables=e.variables??[],this.messages=e.messages??[],this.faults=e.faults??[],this.
outcome=e.outcome,this.sources=new Me(e),this.finalStep=Math.min(this.outcome.step??1/0,this.steps.length-1);for(let n of this.messages)Nt(this.messagesByStep,[
n.sent,n.received,n.lost],n),n.channel&&this.channels.add(n.channel.split(/[[.]/,1)[0]??"");for(let n of this.faults)Nt(this.faultsByStep,[n.start,n.end],n)}document;steps;lanes;variables;messages;faults;outcome;sources;finalStep;channels=new Set;messagesByStep=new Map;faultsByStep=new Map;get hasFailed(){
return!["ok","incomplete"].includes(this.outcome.kind)}cursor(){return new ke(this.variables,this.steps)}step(e){return this.steps[e]??{}}laneName(e){return e===
void 0?void 0:this.lanes[e]?.name}stepName(e){let n=e.label===void 0?void 0:this.document.labels?.[e.label]?.name,[r,i]=[e.text?.split(`
`,1)[0],`${this.laneName(e.lane)??""} `],o=r?.startsWith(i)?r.slice(i.length):r;return n??o??(e.kind==="initial"?"Initial state":"Step")}messagesAt(e){return this.
messagesByStep.get(e)??[]}faultsAt(e){return this.faultsByStep.get(e)??[]}repeats(e){let{cycle:n}=this.outcome;return n!==void 0&&e>=Math.min(n+1,this.steps.length-
1)}cycleText(){let{cycle:e}=this.outcome,n=this.steps.length;return e===void 0?void 0:e+1>=n?`The run stays in the state of step ${n} forever.`:`${e+2===n?`Step\
 ${n} repeats`:`Steps ${e+2} to ${n} repeat`} forever: step ${n} returns to the state of step ${e+1}.`}};function Nt(t,e,n){for(let r of e){if(r===void 0)continue;
let i=t.get(r);i?i.at(-1)!==n&&i.push(n):t.set(r,[n])}}var Ee="ui-monospace, Menlo, Consolas, 'DejaVu Sans Mono', monospace";function $e({columns:t,run:e},n){let r=e.messages.length>0?210:130;return Math.floor(Math.max(84,Math.min(r,n/Math.max(1,t.length))))}var re=class{constructor(e,n,r,i){
this.view=e;this.first=n;this.end=r;this.laneWidth=i;this.width=e.columns.length*i,this.height=(r-n)*46}view;first;end;laneWidth;width;height;get steps(){return this.
view.rows.slice(this.first,this.end)}x(e){let n=this.view.column(e);return n===void 0?void 0:(n+.5)*this.laneWidth}y(e){return(this.view.row(e)-this.first+.5)*46}overlaps(e,n){
return this.view.row(n)>=this.first-1&&this.view.row(e)<=this.end}clamp(e){return Math.max(-46,Math.min(this.height+46,e))}};var Fn=0;function a(t,e,n,r,i,o){e||(e={});var s,c,u=e;if("ref"in u)for(c in u={},e)c=="ref"?s=e[c]:u[c]=e[c];var l={type:t,props:u,key:n,ref:s,__k:null,__:null,__b:0,__e:null,
__c:null,constructor:void 0,__v:--Fn,__i:-1,__u:0,__source:i,__self:o};if(typeof t=="function"&&(s=t.defaultProps))for(c in s)u[c]===void 0&&(u[c]=s[c]);return S.
vnode&&S.vnode(l),l}var Hn=200;function Ft({frame:t,palette:e}){let{faults:n,steps:r}=t.view.run,i=n.filter(({start:o,end:s=r.length})=>t.overlaps(o,s));return a(R,{children:i.slice(
-Hn).map(o=>a(In,{fault:o,frame:t,palette:e}))})}function In({fault:t,frame:e,palette:n}){let{kind:r,text:i,start:o,end:s=e.view.run.steps.length}=t,u=(t.lanes?.
length?t.lanes:e.view.columns).flatMap(g=>e.x(g)??[]),l=e.clamp(e.y(o)-46*.3),f=e.clamp(e.y(s)+46*.3)-l,d=r==="crash"?n.danger:n.warning,p=r==="partition"?e.laneWidth/
2:14,m=r==="partition"?u.flatMap(g=>[g-p,g+p]):[],h=m.filter(g=>g>0&&g<e.width&&m.indexOf(g)===m.lastIndexOf(g));return a("g",{class:`fault ${["crash","partitio\
n"].includes(r)?r:"other"}`,fill:d,children:[a("title",{children:E(i)}),u.map(g=>a("rect",{x:g-p,y:l,width:2*p,height:f,rx:r==="partition"?0:5,"fill-opacity":.16})),
h.map(g=>a("path",{d:`M${g} ${l}v${f}`,stroke:d,"stroke-width":2,"stroke-dasharray":"7 4"})),r==="crash"&&e.overlaps(o,o)&&u.map(g=>a(Je,{x:g,y:e.y(o),colour:d}))]})}
function Je({x:t,y:e,colour:n}){return a("path",{d:`M${t+4} ${e-12}l-12 14h7l-3 10l12 -14h-7z`,fill:n})}var On=60,Dn=32,Ye=8,Vn=24;function Ht(t){let{view:e}=t,n=[],r=new Set(t.steps.flatMap(o=>e.run.messagesAt(o).slice(0,Dn))),i=r.size+On;for(let o of e.run.messages){
let{sent:s,received:c=o.lost}=o;if(r.size>=i)break;s===void 0||c===void 0||!t.overlaps(s,c)||e.showsStep(s)&&e.showsStep(c)&&r.add(o)}for(let o of r){let s=Wn(t,
o);s&&n.push(s)}return Bn(t,n),n}function Wn(t,e){let{sent:n,received:r,lost:i}=e,o=r!==void 0?"received":i!==void 0?"lost":"pending",s=r??i,[c,u]=[n===void 0?void 0:
t.x(e.from),t.x(e.to)],l=t.laneWidth*.42,f=h=>h>t.width/2?-1:1;if(c===void 0||n===void 0){if(u===void 0||s===void 0)return;let h={x:u,y:t.y(s)},g={x:u+f(u)*l,y:h.
y-46/2};return{message:e,fate:o,from:g,to:Re(g,h,Ye)}}let d={x:c,y:t.y(n)};if(u===void 0||s===void 0||s===n){let h=u!==void 0&&u!==c;if(h&&o==="received")return{
message:e,fate:o,from:d,to:Re(d,{x:u,y:d.y},2)};let g=h?u-Math.sign(u-c)*16:c+f(c)*l;return{message:e,fate:o,from:d,to:{x:g,y:d.y+46*.36}}}let p={x:u,y:t.y(s)};
if(u!==c)return{message:e,fate:o,...Un(t,d,Re(d,p,o==="lost"?18:Ye))};[d.y,p.y]=[t.clamp(d.y),t.clamp(p.y)];let m={x:u-f(u)*l*1.5,y:(d.y+p.y)/2};return{message:e,
fate:o,from:d,bend:m,to:Re(m,p,Ye)}}function Re(t,e,n){let r=n/Math.hypot(e.x-t.x,e.y-t.y);return{x:e.x-(e.x-t.x)*r,y:e.y-(e.y-t.y)*r}}function Un(t,e,n){let r=i=>({
x:e.x+(n.x-e.x)*(i-e.y)/(n.y-e.y),y:i});return e.y===n.y?{from:e,to:n}:{from:r(t.clamp(e.y)),to:r(t.clamp(n.y))}}function Bn(t,e){let n=new Map;for(let r of e){
let{message:i,from:o,to:s}=r,c=t.x(i.from)===void 0||i.received!==void 0&&t.x(i.to)!==void 0,u=c?i.received??i.lost:i.sent,l=t.x(c?i.to:i.from);if(u===void 0||l===
void 0||!t.view.showsStep(u)||!t.overlaps(u,u))continue;let f=r.bend?l>t.width/2?-1:1:Math.sign((c?o.x:s.x)-l)||1,d=`${u} ${f} ${String(c)}`,p={x:l+f*Vn,y:t.y(u)+
4},m=n.get(d)??{arrow:r,at:p,side:f,labels:new Set};n.set(d,m),m.labels.add(i.label)}for(let[r,{arrow:i,at:o,side:s,labels:c}]of n){let u=c.size>1?` +${c.size-1}`:
"",l=Math.floor((s>0?t.width-o.x:o.x)/6.7)-u.length,f=P(E(i.message.label),Math.min(l,60))+u;if(r.endsWith("false")&&n.has(r.replace("false","true")))continue;let d=r.
endsWith("false")?o.y-6:o.y;i.label={x:o.x,y:d,text:f,anchor:s>0?"start":"end"}}}function It({frame:t,palette:e,selected:n}){let r=Ht(t),i=({message:s})=>n!==void 0&&[s.sent,s.received,s.lost].includes(n),o=({fate:s,message:c})=>s==="lost"?e.
danger:e.series(c.from);return a(R,{children:[r.map(s=>a(Ze,{arrow:s,colour:o(s),width:i(s)?2.6:1.3})),r.map(({label:s,fate:c})=>s&&a("text",{x:s.x,y:s.y,"text-\
anchor":s.anchor,fill:{received:e.text,lost:e.danger,pending:e.muted}[c],stroke:e.background,"stroke-width":3,"stroke-linejoin":"round","paint-order":"stroke",children:s.
text}))]})}var Gn={received:"M0 0L-9 -4L-9 4Z",lost:"M-5 -5L5 5M-5 5L5 -5",pending:"M0 0a3.5 3.5 0 1 0 7 0a3.5 3.5 0 1 0 -7 0"};function Ze({arrow:t,colour:e,width:n}){
let{from:r,to:i,bend:o,fate:s,message:c}=t,u=o??r,l=Math.round(Math.atan2(i.y-u.y,i.x-u.x)*180/Math.PI),[f,d,p]=[r,u,i].map(({x:m,y:h})=>`${m.toFixed(1)} ${h.toFixed(
1)}`);return a("g",{class:`message ${s}`,stroke:e,"stroke-width":n,fill:"none",children:[a("title",{children:E(c.label)}),a("path",{d:`M${f}${o?`Q${d} `:"L"}${p}`,
"stroke-dasharray":s==="received"?void 0:"4 4"}),a("path",{d:Gn[s],transform:`translate(${p}) rotate(${s==="lost"?0:l})`,fill:s==="received"?e:void 0,"stroke-wi\
dth":s==="lost"?2.2:void 0})]})}function Ce({frame:t,palette:e,selected:n}){let{run:r,columns:i}=t.view,o=s=>{let{lane:c,kind:u}=r.step(s),[l,f]=[t.x(c),t.y(s)],d=r.faultsAt(s).some(g=>g.kind===
"crash"&&g.start===s);if(l===void 0||d)return null;let p=u==="failed"||u==="rejected",m=p?e.danger:u==="unchecked"?e.muted:e.series(c);return a("g",{stroke:m,"s\
troke-width":1.5,children:[a("circle",{cx:l,cy:f,r:p?9:s===n?7:5,fill:u!==void 0&&!p?e.background:m}),p&&a("path",{d:`M${l-4} ${f-4}l8 8m0 -8l-8 8`,stroke:e.background,
"stroke-width":2})]})};return a("g",{"font-family":Ee,"font-size":11,children:[i.map(s=>a("path",{d:`M${t.x(s)??0} 0v${t.height}`,stroke:e.series(s),"stroke-opa\
city":.35,"stroke-width":2})),a(Ft,{frame:t,palette:e}),a(It,{frame:t,palette:e,selected:n}),t.steps.map(o)]})}function Ot({run:t,palette:e}){let n=C(()=>{let{messages:i,faults:o}=t,s=(l,f)=>a(Ze,{arrow:{fate:l,message:{label:""},from:{x:0,y:12},to:{x:24,y:12}},colour:f,
width:1.3}),c=a("rect",{x:8,y:3,width:18,height:18,fill:e.warning,"fill-opacity":.3});return[[i.some(({received:l})=>l!==void 0),s("received",e.text),"message, \
from send to receive"],[i.some(({received:l,lost:f})=>(l??f)===void 0),s("pending",e.text),"not received"],[i.some(({lost:l})=>l!==void 0),s("lost",e.danger),"l\
ost"],[o.some(({kind:l})=>l==="crash"),a(Je,{x:20,y:12,colour:e.danger}),"crash"],[o.some(({kind:l})=>l!=="crash"),c,"partition or other fault"]].filter(([l])=>l)},
[t,e]),r=t.cycleText();return a("p",{class:"legend",children:[r&&a("span",{class:"cycle",children:["\u21BB ",r]}),n.map(([,i,o])=>a("span",{children:[a("svg",{width:34,
height:24,"aria-hidden":"true",children:i}),o]})),a("span",{children:"Time runs downwards. Select a step to see its source and state."})]})}var zn=8e6,Dt=6,Qe=34;function Vt(t,e,n){let[r,i]=k(0),[[o,s],c]=k([0,0]),u=e*46,l=Math.min(u,zn),f=u>l?(u-s)/(l-s):1;Y(()=>{let g=t.current;if(!g)return;let _=()=>c(
[g.clientWidth,Math.max(46,g.clientHeight-Qe)]),b=()=>i(g.scrollTop),y=new ResizeObserver(_);return y.observe(g),g.addEventListener("scroll",b),_(),()=>{y.disconnect(),
g.removeEventListener("scroll",b)}},[t]),Y(()=>{let g=t.current;if(!g||s===0)return;let[_,b]=[g.scrollTop*f,n*46],y=Math.min(b,Math.max(_,b+46-s)),w=Math.abs(y-
_)>92?b-s/2:y;y!==_&&(g.scrollTop=w/f),i(g.scrollTop)},[t,n,e,f,s]);let d=Math.max(0,Math.min(r,l-s)),p=d*f,m=Math.max(0,Math.floor(p/46)-Dt),h=Math.min(e,Math.
ceil((p+s)/46)+Dt);return{first:m,end:h,top:d-p+m*46,height:l,viewportWidth:o}}function Te({summary:t,colour:e}){let{process:n,name:r,caption:i,tags:o,effects:s}=t;return a("span",{class:"step-text",children:[a("span",{class:"headline",children:[
o.map(c=>a(R,{children:[a("span",{class:"tag","data-tag":c,children:c})," "]})),a("b",{style:{color:e},children:n??r})," ",n!==void 0&&r," ",i&&a("span",{class:"\
caption",children:i})]})," ",a("code",{class:"effects",title:s.join(`
`),children:s.join(", ")})]})}function Xn({name:t}){let e=/\([^()]{1,5}\)$/.exec(t)?.[0]??"";return a("div",{class:"lane-name",children:[a("span",{children:t.slice(0,t.length-e.length)}),e]})}
function Wt({view:t,summaries:e,step:n,matches:r,palette:i,select:o}){let{run:s,rows:c,columns:u}=t,l=U(null),{first:f,end:d,top:p,height:m,viewportWidth:h}=Vt(
l,c.length,Math.floor(t.row(n))),g=C(()=>new Set(r),[r]),_=new re(t,f,d,$e(t,h*.46)),b=Math.max(h-_.width,Math.min(380,h*.6)),y=`${b+_.width}px`,w=s.lanes.length===
0,M=_.x(s.step(n).lane);Y(()=>{let v=l.current;if(!v||M===void 0)return;let[T,O]=[M-_.laneWidth/2,M+_.laneWidth/2];v.scrollLeft=Math.min(T,Math.max(v.scrollLeft,
O-(h-b)))},[M,h]);let x=v=>{let{lane:T,label:O,kind:G,time:H}=s.step(v),V=i.series(w?O:T),Sn=["row",g.has(v)&&"match",s.repeats(v)&&"repeats",G==="unchecked"&&"\
unchecked"];return a("div",{id:`step-${v+1}`,role:"option","aria-selected":v===n,"aria-posinset":t.row(v)+1,"aria-setsize":c.length,class:Sn.filter(Boolean).join(
" "),style:{height:`${46}px`},onClick:()=>o(v),children:a("div",{class:"description",style:{width:`${b}px`},children:[a("span",{class:"number",style:{minWidth:`${String(
s.steps.length).length+1}ch`},children:v+1})," ",w&&a("span",{class:"milestone",style:{color:V}}),a(Te,{summary:e.of(v),colour:V}),H!==void 0&&a("span",{class:"\
time",children:[H.toFixed(3)," s"]})]})},v)};return a("section",{class:"diagram","aria-label":w?"Timeline":"Sequence diagram",children:[a("div",{class:"scroller",
ref:l,children:[a("div",{class:"heading",style:{width:y,height:`${Qe}px`},children:[a("div",{class:"description",style:{width:`${b}px`},children:[w?"Actions":"S\
teps"," and what they change"]}),u.map(v=>a("div",{class:"lane",title:s.laneName(v),style:{width:`${_.laneWidth}px`,color:i.series(v)},children:[s.lanes[v]?.group&&
a("small",{children:s.lanes[v].group}),a(Xn,{name:s.laneName(v)??""})]}))]}),a("div",{class:"content",style:{width:y,height:`${m}px`},children:a("div",{class:"w\
indow",style:{top:`${p}px`},children:[a("div",{id:"steps",role:"listbox","aria-label":"Steps",tabIndex:0,"aria-activedescendant":_.steps.includes(n)?`step-${n+1}`:
void 0,children:_.steps.map(x)}),a("svg",{class:"lanes","aria-hidden":"true",width:_.width,height:_.height,style:{left:`${b}px`},children:a(Ce,{frame:_,palette:i,
selected:n})})]})})]}),a(Ot,{run:s,palette:i})]})}var Ut=typeof acquireVsCodeApi=="function"?acquireVsCodeApi():void 0;function Bt(t,e,n){if(Ut){Ut.postMessage({type:"save",name:t,text:n});return}let r=document.
createElement("a");r.href=URL.createObjectURL(new Blob([n],{type:e})),r.download=t,r.click(),setTimeout(()=>URL.revokeObjectURL(r.href),6e4)}var Gt=12,zt=48;function jn(t,{variable:e,path:n,action:r,before:i,after:o},s=zt){let c=(t.variables[e]?.name??"")+n,[u,l]=[i,o].map(f=>f===void 0?void 0:N(f,s));
return r==="insert"?`${c} + ${l??""}`:r==="remove"?`${c} \u2212 ${u??""}`:u===void 0?`${c} = ${l??""}`:`${c}: ${u} \u2192 ${l??""}`}function et(t,e){let n=({variable:r,
path:i,action:o,after:s})=>{let c=t.variables[r]?.name??"";return t.channels.has(c)?5:c==="pc"?4:o!=="replace"||typeof s=="object"?3:typeof s=="string"?0:i.includes(
".")?2:t.variables[r]?.lane===void 0?1.5:1};return e.toSorted((r,i)=>n(r)-n(i))}function tt(t,e,n){let r=et(t,n).slice(0,Gt),i=r.map(u=>jn(t,u));n.length>r.length&&
i.push("\u2026");let o=e.label===void 0?e.text?.split(`
`).slice(1).join(" "):e.text;if(o&&i.unshift(E(P(o,300))),i.length===0)for(let[u,l,f]of e.accesses?.slice(0,Gt)??[])i.push(`${u} ${l}: ${N(f,zt)}`);let s=e.kind&&
["failed","rejected","unchecked"].includes(e.kind)?[e.kind]:[],c=E(P(t.stepName(e),300));return{process:t.laneName(e.lane),name:c,caption:t.sources.caption(e),tags:s,
effects:i}}var Le=class{constructor(e){this.view=e;this.cursor=e.run.cursor()}view;cache=new Map;cursor;of(e){let n=this.cache.get(e);if(n)return n;let{run:r}=this.
view,i=this.cursor.edits(e).filter(({variable:u})=>this.view.showsVariable(u)),o=!this.view.filtersVariables&&r.messagesAt(e).length>0,s=i.filter(({variable:u})=>!o||
!r.channels.has(r.variables[u]?.name??"")),c=tt(r,r.step(e),s.length>0?s:i);for(let{kind:u,start:l}of r.faultsAt(e)){let f=u==="other"?"fault":u;l===e&&!c.tags.
includes(f)&&c.tags.push(f)}return e===r.finalStep&&["invariant","property","deadlock"].includes(r.outcome.kind)&&c.tags.push(r.outcome.kind==="deadlock"?"deadl\
ock":"violation"),this.cache.set(e,c),c}};function le({process:t,name:e,caption:n,tags:r}){return[t,e+(n?`: ${n}`:""),...r.map(i=>`(${i})`)].filter(Boolean).join(
" ")}function j(t){let e=/[^\p{L}\p{N} _.,()=+/-]|(?<=direction) /gu;return P(E(t),100).replace(/\$(?=\$)|:(?=fa-)/g,"$&\u200B").replace(e,r=>`#${r.codePointAt(0)??0}\
;`)||"#32;"}function Xt(t,e,[n,r]){let i=t.rows.slice(n,r),[o,...s]=(t.columns.length>0?qn:Kn)(t,e,i);return`${[o,...s.map(c=>`    ${c}`)].join(`
`)}
`}function qn(t,e,n){let{run:r,columns:i}=t,o=l=>t.column(l)===void 0?void 0:`p${l??0}`,s=[...new Set([i[0],i.at(-1)])].map(o).join(","),c=["sequenceDiagram",...i.
map(l=>`participant p${l} as ${j(r.laneName(l)??"")}`)],u=!1;for(let l of n){r.repeats(l)&&!u&&c.push("loop forever"),u=r.repeats(l);let[f,d]=[[],[]];for(let{label:h,
from:g,to:_,sent:b,received:y,lost:w}of r.messagesAt(l)){let[M,x]=[o(g),o(_)];if(!M||!x||(y===l&&f.push(`${M}->>${x}: ${j(h)}`),y!==void 0||b!==l))continue;let[
v,T]=w===void 0?["--)","not received"]:["--x","lost"];d.push(`${M}${v}${x}: ${j(h)} (${T})`)}let p={...e.of(l),process:void 0},m=`Note over ${o(r.step(l).lane)??
s}: ${l+1}. ${j(le(p))}`;c.push(...f,m,...d);for(let{text:h,start:g}of r.faultsAt(l))h!==r.step(l).text&&c.push(`Note over ${s}: ${g===l?"":"end of "}${j(h)}`)}
return u&&c.push("end"),n.includes(r.finalStep)&&c.push(`Note over ${s}: ${j(r.outcome.summary)}`),c}function Kn({run:t},e,n){let r=["flowchart TD"];for(let[s,c]of n.
entries()){let u=e.of(c),l=[`${c+1}. ${le(u)}`,...u.effects.slice(0,3)].map(j).join("<br>");r.push(`s${c}["Step ${l}"]`),s>0&&r.push(`s${n[s-1]??0} --> s${c}`)}
let[i,o]=[n.find(s=>t.repeats(s)),n.at(-1)??0];return i!==void 0&&r.push(`s${o} -. forever .-> s${i}`),n.includes(t.finalStep)&&r.push(`s${t.finalStep} --- outc\
ome(["${j(t.outcome.summary)}"])`),r}var ee=16,Pe=72;function jt(t,e,[n,r],i){let{run:o,columns:s}=t,c=new re(t,n,r,$e(t,480)),u=ee+(String(o.steps.length).length+2)*6.7+12,l=s.length>0?480:760,f=Math.
round(u+l),d=o.cycleText(),[p,m]=[f+c.width+ee,Pe+c.height+ee+(d?20:0)],h=(w,M)=>P(E(w),Math.floor(M/6.7)),g=E(`${o.document.title}: ${o.outcome.summary}`),_=w=>{
let M=e.of(w),{lane:x,label:v}=o.step(w),T=c.y(w),O=i.series(o.lanes.length>0?x:v),G=o.repeats(w)?i.cycle:M.tags.length>0&&!M.tags.includes("unchecked")&&i.danger;
return a("g",{children:[G&&a("rect",{y:T-46/2,width:p,height:46,fill:G,"fill-opacity":.08}),a("text",{x:u-20,y:T+4,"text-anchor":"end",fill:i.muted,children:w+1}),
a("circle",{cx:u-10,cy:T,r:3,fill:O}),a("text",{x:u,y:T-4,fill:O,"font-weight":"bold",children:h(le(M),l)}),a("text",{x:u,y:T+12,fill:i.text,children:h(M.effects.
join(", "),l)})]})},b=document.createElement("div");se(a("svg",{width:p,height:m,viewBox:`0 0 ${p} ${m}`,role:"img","font-family":Ee,"font-size":11,children:[a(
"title",{children:g}),a("rect",{width:p,height:m,rx:8,fill:i.background}),a("text",{x:ee,y:30,"font-size":15,"font-weight":"bold",fill:o.hasFailed?i.danger:i.text,
children:h(g,(p-2*ee)*11/15)}),s.map(w=>a("text",{x:f+(c.x(w)??0),y:Pe-10,"text-anchor":"middle","font-weight":"bold",fill:i.series(w),children:h(o.laneName(w)??
"",c.laneWidth)})),a("g",{transform:`translate(0 ${Pe})`,children:c.steps.map(_)}),a("svg",{x:f,y:Pe,width:c.width,height:c.height,children:a(Ce,{frame:c,palette:i})}),
d&&a("text",{x:ee,y:m-ee,fill:i.cycle,"font-weight":"bold",children:d})]}),b);let y=new XMLSerializer().serializeToString(b.firstChild??b);return se(null,b),`${y}\

`}var Jn=1e3,Yn=400,Zn=5e4;function qt({view:t,summaries:e,step:n,palette:r}){let[i,o]=k(""),{rows:s,run:c}=t,u=p=>{let m=Math.max(0,Math.min(Math.floor(t.row(n)-
p/2+.5),s.length-p));return[m,Math.min(s.length,m+p)]},l=([p,m],h,g,_)=>{let b=c.document.title.replace(/^.*[/\\]|\.tla$/g,"").replace(/[^\w-]+/g,"-").slice(0,60);
Bt(`${b||"run"}.${h}`,g,_),o(m-p<s.length?`Exported steps ${(s[p]??0)+1} to ${(s[m-1]??0)+1}.`:"")},f=()=>{let p=u(Jn);l(p,"svg","image/svg+xml",jt(t,e,p,r))},d=p=>{
let m=Xt(t,e,u(p));m.length>Zn&&p>1?d(Math.floor(p*.7)):l(u(p),"mmd","text/plain",m)};return a(R,{children:[a("output",{"aria-label":"Export",class:"muted",children:i}),
a("button",{onClick:f,children:"Export SVG"}),a("button",{onClick:()=>d(Yn),children:"Export Mermaid"})]})}function F({count:t,item:e,batch:n=50,pinned:r=[]}){let[i,o]=k(n),s=Array.from({length:Math.min(t,i)},(l,f)=>f),c=[...r].filter(l=>l>=i&&l<t).sort((l,f)=>l-f).slice(
0,n),u=t-s.length-c.length;return a(R,{children:[s.map(e),u>0&&a("li",{children:a("button",{class:"link",onClick:()=>o(i*3),children:[u.toLocaleString("en")," m\
ore\u2026"]})}),c.map(e)]})}function q({title:t,heading:e="h3",isCollapsed:n,children:r}){let[i,o]=k(),s=i??!n;return a("section",{"aria-label":t,children:[a(e,{children:a("button",{class:"\
disclosure","aria-expanded":s,onClick:()=>o(!s),children:t})}),s&&r]})}var Qn="archetype assert await call either else elsif end goto if macro mapping or print procedure process return skip then when while with yield CASE CHOOSE DO\
MAIN ELSE ENABLED EXCEPT FALSE IF IN LET OTHER SUBSET THEN TRUE UNCHANGED UNION",er=new RegExp(String.raw`(\\\*.*|\(\*.*?(?:\*\)|$))|("(?:[^"\\]|\\.)*"?)|(?<![\\.])\b(${Qn.
replaceAll(" ","|")})\b`,"g"),tr=2e3;function Ne(t){let e=E(P(t,tr)),n=[],r=0;for(let{0:i,1:o,2:s,index:c}of e.matchAll(er))n.push(e.slice(r,c),a("span",{class:o?
"comment":s?"string":"keyword",children:i})),r=c+i.length;return[...n,e.slice(r)]}var Kt=25,nr=120;function Fe({sources:t,source:e,heading:n,ranges:r,markers:i}){let[o,s]=k([]),c=t.lines(e),u=new Set;for(let[_,b]of[...r,...o])for(let y=Math.max(
1,_);y<=Math.min(b,c.length,_+nr);y+=1)u.add(y);let l=[...u].sort((_,b)=>_-b),f=_=>c[_-1]??"",d=Math.min(...l.map(_=>/[^ ]/.exec(f(_))?.index??1/0)),p=(_,b)=>a(
"button",{class:"link",onClick:()=>s([...o,_]),children:b}),[m=1,h=c.length]=[l[0],l.at(-1)],g=(_,b)=>{let y=i.filter(({span:v})=>v[0]===e&&v[1]<=_&&_<=v[3]),w=[
"culprit","taken","entered"].find(v=>y.some(T=>T.kind===v))??"",M=new Set(y.flatMap(({span:v,note:T})=>T&&v[1]===_?[T]:[])),x=_-(l[b-1]??_-1)-1;return a(R,{children:[
x>0&&a("div",{class:"fold",children:p([_-x,_],`\u22EF ${x} ${x===1?"line":"lines"}`)}),a("div",{class:`code ${w}`,children:[a("span",{class:"number",children:_}),
a("code",{children:[Ne(f(_).slice(d)),[...M].map(v=>a("span",{class:"note",title:P(v,2e3),children:P(v,60)}))]})]})]})};return a("figure",{class:"excerpt",children:[
a("figcaption",{children:[a("span",{children:[a("b",{children:n})," ",t.name(e),":",m]}),m>1&&p([m-Kt,m],"more above"),h<c.length&&p([h,h+Kt],"more below")]}),l.
map(g)]})}var rt=24,rr=200;function Jt({sources:t,step:e}){let n=or(t,e),r=sr(t,t.body(e),n),i=s=>{let c=r[s];return c&&a("li",{children:a(Fe,{sources:t,markers:n,...c})},
`${c.source} ${c.ranges.join()}`)},o=r.flatMap(({hasCulprit:s},c)=>s?[c]:[]);return a("ul",{children:a(F,{count:r.length,item:i,batch:8,pinned:o})})}function or(t,e){
let n=(e.branches??[]).slice(0,rr).flatMap(({span:o,text:s})=>{let c=t.span(o);return c?[{span:c,note:s}]:[]}),r=n.map(o=>{let s=({span:c,note:u})=>!u.startsWith(
"with ")&&te(o.span,c)&&!te(c,o.span);return{...o,kind:n.some(s)?"entered":"taken"}}),i=t.span(e.span);return i&&r.push({span:i,kind:"culprit",note:e.kind==="fa\
iled"?"failed here":"blocked here"}),r}function sr(t,e,n){let r=new Map;if(e){let i=e[3]-e[1]>=rt&&n.some(({span:o})=>te(e,o));r.set("body",{source:e[0],ranges:[
[e[1],i?e[1]+1:t.endOfSection(e)]]})}for(let i of n){let{span:o,kind:s}=i,c=te(e,o),u=c?void 0:t.definition(o),l=c?"body":`${o[0]} ${u?.line??o[1]}`,f=r.get(l)??
{source:o[0],heading:u?.heading,ranges:[]};if(r.set(l,f),f.hasCulprit||=s==="culprit",f.ranges.push(ir(t,i)),u&&!nt(f)){let d=o[3]-u.line<rt;f.ranges.push([u.line,
d?o[3]:u.line])}}return[...r.values()].sort((i,o)=>Number(nt(i))-Number(nt(o)))}function nt({heading:t}){return t?.startsWith("mapping")??!1}function ir(t,{span:[
e,n,,r],kind:i}){let o=t.lines(e),s=n;for(;/^\s*\\\*/.test(o[s-2]??"");)s-=1;return[s-1,i==="entered"&&r-n>=rt?n:r]}var Yt=44,ot=160;function I({name:t,value:e,marks:n,isOpen:r}){let[i,o]=k(),s=e===void 0?"unknown":N(e,ot),c=X(e)?.length,u=!!n&&n.children.size+n.removed.length>
0,l=u||(c===void 0?s.length>=ot:s.length>Yt),f=l&&(i??(u||!!r)),d=n?.action?"ins":"span",p=a(R,{children:[t&&a("span",{class:"name",children:t})," ",n?.before!==
void 0&&a(R,{children:[a("del",{children:N(n.before,Yt)})," \u2192"," "]}),f?a("span",{class:"muted",children:lr(e)}):a(d,{class:"value",children:s})]});return a(
"li",{class:n?n.action??"modified":void 0,children:[l?a("button",{class:"disclosure line","aria-expanded":f,onClick:()=>o(!f),children:p}):a("div",{class:"line",
children:p}),f&&e!==void 0&&(c===void 0?a("pre",{children:N(e)}):a(ar,{value:e,marks:n}))]})}function ar({value:t,marks:e}){let n=i=>{let o=Q(t)?"":Se(t,i).replace(
/^\./,"");return a(I,{name:o,value:we(t,i),marks:e?.children.get(i)},o||i)},r=i=>{let o=e?.removed[i]??"",[s,c]=B(t)?o:[void 0,o];return a("li",{class:"remove",
children:a("div",{class:"line",children:[s!==void 0&&a("span",{class:"name",children:ae(s).replace(/^\./,"")})," \u2212"," ",a("del",{children:N(c,ot)})]})})};return a(
"ul",{children:[a(F,{count:e?.removed.length??0,item:r}),a(F,{count:X(t)?.length??0,item:n,pinned:e?.children.keys()})]})}function lr(t){let e=X(t)?.length;if(e===
void 0)return"";let[n,r]=B(t)?typeof t.map[0]?.[0]=="string"?["record","field"]:["function","key"]:[Q(t)?"set":"sequence","element"];return e===0?`empty ${n}`:`${n}\
 with ${e.toLocaleString("en")} ${r}${e===1?"":"s"}`}function Zt({view:t,cursor:e,actor:n}){let{run:r}=t,i=C(()=>{let l=new Map([void 0,...t.lanes].map(d=>[d,[]]));for(let[d,{lane:p}]of r.variables.entries())t.showsVariable(
d)&&l.get(p)?.push(d);return[...l].filter(([,d])=>d.length>0).sort(([d],[p])=>+(p===n)-+(d===n))},[r,t,n]),o=e.marks().children,s=l=>a(I,{name:r.variables[l]?.name??
"",value:e.state[l],marks:o.get(l)},l),c=l=>{let[f,d=[]]=i[l]??[];if(r.lanes.length===0)return d.map(s);let p=f===void 0||d.length<=6||d.some(m=>o.has(m));return a(
cr,{name:r.laneName(f)??"Global variables",isOpen:p,children:d.map(s)},f??-1)},u=i.flatMap(([,l],f)=>l.some(d=>o.has(d))?[f]:[]);return a("ul",{class:"tree",children:a(
F,{count:i.length,item:c,pinned:u})})}function cr({name:t,isOpen:e,children:n}){let[r,i]=k(),o=r??e;return a("li",{children:[a("button",{class:"disclosure line \
group","aria-expanded":o,onClick:()=>i(!o),children:t}),o&&a("ul",{children:n})]})}function Qt({run:t,step:e,select:n}){let r=(c,u)=>a("button",{class:"link",onClick:()=>n(u),children:[c," in step ",u+1]}),i=({sent:c,received:u,lost:l})=>c!==e?
c===void 0?"sender unknown":r("sent",c):u!==void 0?r("received",u):l===void 0?"not received":l===e?"lost":r("lost",l),o=t.messagesAt(e),s=c=>{let u=o[c];if(!u)return null;
let l=u.sent===e,f=t.laneName(l?u.to:u.from);return a("li",{children:[l?"Sends":u.received===e?"Receives":"Loses"," ",a("code",{children:E(u.label)}),f!==void 0&&
` ${l?"to":"from"} ${f}`," (",i(u),")",u.value!==void 0&&a("ul",{class:"tree",children:a(I,{name:u.channel??"",value:u.value})})]})};return a("ul",{class:"traff\
ic",children:a(F,{count:o.length,item:s})})}function He({run:t}){let{sources:e,outcome:n}=t,{details:r=[],explanation:i=[]}=n,o=t.cycleText(),s=e.span(i.findLast(({span:f})=>f!==void 0)?.span),c=n.span===
t.step(t.finalStep).span?s:e.span(n.span)??s;if(r.length+i.length===0&&!o&&!c)return null;let u=s?[{span:s,kind:"culprit"}]:[],l=c?.[1]??0;for(;c&&/^\s*\\\*|==\s*$/.
test(e.lines(c[0])[l-2]??"");)l-=1;return a("div",{class:t.hasFailed?"explanation failed":"explanation",children:a(q,{heading:"h2",title:t.hasFailed?"What went \
wrong":"Details",children:[a("p",{children:a("b",{children:n.summary})}),o&&a("p",{children:o}),c&&a(Fe,{sources:e,source:c[0],ranges:[[l,c[3]]],markers:u}),i.length>
0&&a("ol",{class:"conjuncts","aria-label":"From the invariant to its false part",children:i.map(({text:f,holds:d,bindings:p=[]})=>a("li",{children:[a("code",{children:Ne(
f)})," ",a("span",{class:"truth",children:["is ",d?"TRUE":"FALSE"]}),a("ul",{class:"tree",children:p.map(([m,h])=>a(I,{name:`${m} =`,value:h}))})]}))}),r.map(f=>a(
"pre",{children:E(f)}))]})})}var en=new Map([["failed","This step fails."],["rejected","The model cannot take this recorded step."],["unchecked","This step was recorded after the mismatch, \
and was not checked."]]);function tn({view:t,step:e,select:n}){let{run:r}=t,i=C(()=>r.cursor(),[r]),o=et(r,i.edits(e)).filter(({variable:h})=>t.showsVariable(h)),
s=r.step(e),{accesses:c=[],kind:u=""}=s,l=r.sources.caption(s),f=s.label===void 0&&!s.text?.includes(`
`)?void 0:s.text,d=r.faults.filter(({start:h,end:g=1/0})=>h<=e&&e<=g),p=!!r.sources.body(s)||s.span!==void 0||!!s.branches?.length,m=h=>{let[g,_,b]=c[h]??[];return a(
I,{name:`${g??""} ${_??""}`,value:b})};return a("aside",{class:"inspector","aria-label":"Selected step",tabIndex:0,children:[e===r.finalStep&&a(He,{run:r}),a("h\
2",{children:["Step ",e+1,": ",r.laneName(s.lane)," ",a("code",{children:E(r.stepName(s))})]}),l&&a("p",{class:"caption",children:[l,"."]}),!t.showsStep(e)&&a("\
p",{class:"muted",children:"The filters hide this step in the diagram."}),en.has(u)&&a("p",{class:u==="unchecked"?"muted":"problem",children:en.get(u)}),f&&a("p\
re",{class:"reason",children:E(f)}),d.slice(-10).map(h=>a("p",{class:"fault",children:[E(h.text),h.start<e&&` (since step ${h.start+1})`]})),r.messagesAt(e).length>
0&&a(q,{title:"Messages",children:a(Qt,{run:r,step:e,select:n})}),o.length>0&&a(q,{title:"Changes",children:a("ul",{class:"tree",children:a(F,{count:o.length,item:h=>o[h]&&
a(ur,{run:r,edit:o[h]}),batch:12})})}),c.length>0&&a(q,{title:"Reads and writes",isCollapsed:o.length>0,children:a("ul",{class:"tree",children:a(F,{count:c.length,
item:m})})}),p&&a(q,{title:"Source",children:a(Jt,{sources:r.sources,step:s})}),r.variables.length>0&&a(q,{title:"State",children:a(Zt,{view:t,cursor:i,actor:s.
lane})})]})}function ur({run:t,edit:{variable:e,path:n,action:r,before:i,after:o}}){let s=(t.variables[e]?.name??"")+n;if(r==="remove")return a("li",{class:"rem\
ove",children:a("div",{class:"line",children:[a("span",{class:"name",children:[s," \u2212"]})," ",a("del",{children:N(i??"",160)})]})});let c={action:r,before:i,
children:new Map,removed:[]};return a(I,{name:r==="insert"?`${s} +`:s,value:o,marks:c})}function nn({session:t,step:e}){let[n,r]=k(""),[i,o]=k();return D(()=>{let s=!0;return o(void 0),n&&t.evaluate(e,n).then(c=>{s&&o(c)}),()=>s=!1},[n,e,t.live.revision]),
a("div",{class:"evaluator",children:[a("input",{type:"text","aria-label":"Expression",placeholder:`Evaluate a TLA+ expression in the state of step ${e+1}, and p\
ress Enter`,spellcheck:!1,onKeyDown:({key:s,currentTarget:c})=>{s==="Enter"&&r(c.value.trim())}}),a("div",{role:"status","aria-label":"Value",children:i&&("erro\
r"in i?a("pre",{class:"problem",children:i.error}):a("ul",{class:"tree",children:a(I,{name:`${n} =`,value:i.value,isOpen:!0})}))})]})}function rn({run:t,step:e,session:n,palette:r}){let{choices:i=[],moreChoices:o,diagnostics:s,notice:c}=n.live,u=C(()=>t.cursor(),[t]),l=t.steps.length-1,f=d=>{let p=i[d]??
{},m=u.preview(l,p.changes??[],h=>tt(t,p,h));return l<0&&(m.name=`Initial state ${d+1}`),m.caption??=p.branches?.map(({text:h})=>h).join("; "),a("li",{children:a(
"button",{onClick:()=>n.take(d),children:a(Te,{summary:m,colour:r.series(p.lane??p.label)})})})};return a("section",{class:"live","aria-label":"Explore",children:[
a("div",{class:"controls",children:[a("h2",{children:l<0?"Pick an initial state":`Pick step ${l+2}`}),e<l&&a("button",{onClick:()=>n.back(e),children:["Go back \
to step ",e+1]}),a("button",{disabled:l<0,onClick:n.undo,children:"Undo"})]}),a("div",{role:"alert",children:[n.problem&&a("p",{class:"problem",children:n.problem}),
s&&a("pre",{class:"problem",children:s}),c&&a("p",{class:"muted",children:c})]}),a("ul",{class:"choices","aria-label":"Enabled steps",children:a(F,{count:i.length,
item:f})}),i.length===0&&a("p",{class:"muted",children:"No step is enabled."}),!!o&&a("p",{class:"muted",children:[o.toLocaleString("en")," more are enabled, bu\
t not listed."]}),l>=0&&a(nn,{session:n,step:e})]})}var pr=500,sn="The server does not answer. Is `mpcal-build explore` still running?";async function on(t){let e=new URLSearchParams(location.search).get("token")??
"";try{return await(await fetch("/api",{method:"POST",headers:{"Content-Type":"application/json","X-Mpcal-Token":e},body:JSON.stringify(t)})).json()}catch{return{
error:sn}}}function an(t,e){let n=location.protocol==="file:"?void 0:t.document.live,[r,i]=k(),o=U(n?.revision),s=async(u,l)=>{let f=await on({...u,revision:l});
l===o.current&&("error"in f?i(f.error):"unchanged"in f?i(d=>d===sn?void 0:d):(o.current=f.live?.revision,i(void 0),e(new ne(f))))};if(D(()=>{if(!n)return;let u=!1,
l=setInterval(()=>{u||(u=!0,s({op:"poll"},o.current).finally(()=>u=!1))},pr);return()=>clearInterval(l)},[]),!n)return;let c=u=>{s({op:"back",step:u},n.revision)};
return{live:n,problem:r,take:u=>{s({op:"take",choice:u},n.revision)},back:c,undo:()=>{let u=t.steps.filter(({kind:l})=>l!=="failed").length;u>0&&c(u-2)},evaluate:(u,l)=>on(
{op:"evaluate",step:u,expression:l})}}function ln(t,e){return new Set(t.filter(n=>e.some(r=>r.name===n)))}var fr=6;function mr({lanes:t,steps:e,messages:n,faults:r}){if(t.length<=fr||e.length<=1)return()=>!0;
let i=new Set(r.flatMap(o=>o.lanes??[]));for(let{lane:o}of e)i.add(o);for(let{to:o}of n)i.add(o);return o=>i.has(o)}var Ie=class{constructor(e,n){this.run=e;let r=ln(
n.processes,e.lanes);this.variableNames=ln(n.variables,e.variables);let i=mr(e);this.columns=e.lanes.flatMap(({name:o},s)=>(r.size>0?r.has(o):i(s))?[s]:[]),this.
lanes=r.size>0?this.columns:[...e.lanes.keys()],this.columnOfLane=new Map(this.columns.map((o,s)=>[o,s])),this.rowOfStep=new Float64Array(e.steps.length);for(let[
o,{lane:s,changes:c}]of e.steps.entries()){let u=s===void 0||this.columnOfLane.has(s),l=this.variableNames.size===0||c?.some(([d])=>this.showsVariable(d)),f=o===
0||o===e.finalStep&&e.hasFailed||u&&l;this.rowOfStep[o]=f?this.rows.push(o)-1:this.rows.length-.5}}run;rows=[];columns;lanes;columnOfLane;rowOfStep;variableNames;get filtersVariables(){
return this.variableNames.size>0}row(e){return this.rowOfStep[e]??this.rows.length-.5}column(e){return e===void 0?void 0:this.columnOfLane.get(e)}showsStep(e){return Number.
isInteger(this.row(e))}showsVariable(e){return!this.filtersVariables||this.variableNames.has(this.run.variables[e]?.name??"")}move(e,n){let r=(n>0?Math.floor:Math.
ceil)(this.row(e))+n;return this.rows[Math.max(0,Math.min(this.rows.length-1,r))]??e}};var cn=new WeakMap;function dr(t){let e=t.cursor();return t.steps.map((n,r)=>{let i=[t.laneName(n.lane),t.stepName(n),n.kind,n.text,t.sources.caption(n)];for(let{
text:o}of n.branches??[])i.push(o);for(let{variable:o,path:s,before:c,after:u}of e.edits(r))i.push(`${t.variables[o]?.name??""}${s}:`,N(u??c??""));for(let[,o,s]of n.
accesses??[])i.push(o,N(s));for(let{label:o,value:s,lost:c}of t.messagesAt(r))i.push(o,s===void 0?"":N(s),c===r?"lost":"");for(let{kind:o,text:s}of t.faultsAt(r))
i.push(o,s);return i.join(" ").toLowerCase()})}function un(t,e){let n=e.toLowerCase().split(/\s+/).filter(Boolean);if(n.length===0)return[];let r=cn.get(t.run)??
dr(t.run);return cn.set(t.run,r),t.rows.filter(i=>n.every(o=>r[i]?.includes(o)))}function ce(t,e,n){return n>0?t.find(r=>r>e)??t[0]:t.findLast(r=>r<e)??t.at(-1)}function pn({run:t,select:e,children:n}){let{title:r,origin:i,facts:o=[]}=t.document,{summary:s,kind:c}=t.outcome;return a("header",{class:t.hasFailed?"failed":
c,children:[a("div",{class:"verdict",children:[a("h1",{children:[a("span",{class:"title",children:[r,":"]})," ",s]}),t.hasFailed&&t.steps.length>0&&a("button",{
class:"link",onClick:()=>e(t.finalStep),children:["at step ",t.finalStep+1]}),a("dl",{class:"facts",children:[["from",i],...o].map(([u,l])=>a("div",{children:[a(
"dt",{children:u})," ",a("dd",{children:l})]}))})]}),a("div",{class:"actions",children:n})]})}var hr=new Map([["ArrowDown","\u2193"],["ArrowUp","\u2191"],["ArrowLeft","\u2190"],["ArrowRight","\u2192"]]);function fn({dialog:t,shortcuts:e}){return a("dialo\
g",{ref:t,"aria-labelledby":"help-title",children:[a("h2",{id:"help-title",children:"Keyboard shortcuts"}),a("table",{children:e.map(({keys:n,description:r})=>a(
"tr",{children:[a("th",{scope:"row",children:n.map(i=>a("kbd",{children:hr.get(i)??i}))}),a("td",{children:r})]}))}),a("button",{onClick:({currentTarget:n})=>n.
closest("dialog")?.close(),children:"Close"})]})}var _r=/^(Arrow|Page|Home$|End$)/;function mn(t){Y(()=>{let e=n=>{let r=n.target instanceof Element?n.target:document.body;if(n.ctrlKey||n.metaKey||n.altKey||r.
closest("input:not([type=checkbox]), dialog")||_r.test(n.key)&&r.closest(".inspector, .live, .menu"))return;let i=t.find(({keys:o})=>o.includes(n.key));i&&(n.preventDefault(),
i.action())};return addEventListener("keydown",e),()=>removeEventListener("keydown",e)})}function dn(){let t=new URLSearchParams(location.hash.slice(1)),e=Number(t.get("step"));return{step:Number.isInteger(e)&&e>0?e-1:void 0,processes:t.getAll("proc\
ess"),variables:t.getAll("variable"),query:t.get("search")??""}}function gr({step:t,processes:e,variables:n,query:r}){let i=new URLSearchParams;t!==void 0&&i.set(
"step",String(t+1));for(let s of e)i.append("process",s);for(let s of n)i.append("variable",s);r&&i.set("search",r);let o=new URL(location.href);o.hash=i.toString();
try{history.replaceState(null,"",o)}catch{}}var br=100;function hn(){let[t,e]=k(dn);return D(()=>{let n=()=>e(dn());return addEventListener("hashchange",n),()=>removeEventListener(
"hashchange",n)},[]),D(()=>{let n=location.hash,r=setTimeout(()=>{location.hash===n&&gr(t)},br);return()=>clearTimeout(r)},[t]),[t,n=>e(r=>({...r,...n}))]}var Oe=15;function _n(t,e,n,r){let{run:i,rows:o}=t,s=l=>i.step(l).lane===i.step(e).lane,c=i.messagesAt(e);return[[["ArrowDown","j"],"Next step",()=>t.move(e,1)],
[["ArrowUp","k"],"Previous step",()=>t.move(e,-1)],[["PageDown"],`${Oe} steps forward`,()=>t.move(e,Oe)],[["PageUp"],`${Oe} steps back`,()=>t.move(e,-Oe)],[["Ho\
me"],"First step",()=>o[0]],[["End"],"Last step",()=>o.at(-1)],[["J"],"Next step of the same process",()=>o.find(l=>l>e&&s(l))],[["K"],"Previous step of the sam\
e process",()=>o.findLast(l=>l<e&&s(l))],[["ArrowLeft"],"The step that sent the received message",()=>c.find(({received:l})=>l===e)?.sent],[["ArrowRight"],"The \
step that receives the sent message",()=>c.find(({sent:l,received:f})=>l===e&&f!==void 0)?.received],[["f"],"The failure",()=>i.finalStep],[["n"],"Next match",()=>ce(
n,e,1)],[["N"],"Previous match",()=>ce(n,e,-1)]].map(([l,f,d])=>({keys:l,description:f,action:()=>r(d()??e)}))}var gn=8,st=matchMedia("(prefers-color-scheme: dark)");function bn(){let t=document.body.dataset.vscodeThemeKind;return t?!t.endsWith("light"):st.matches}function yr(t){
document.documentElement.dataset.theme=t?"dark":"light";let e=getComputedStyle(document.documentElement),n=o=>e.getPropertyValue(`--${o}`).trim(),r=Array.from({
length:gn},(o,s)=>n(`series-${s}`)),i=n("muted");return{background:n("background"),text:n("text"),muted:i,rule:n("rule"),accent:n("accent"),danger:n("danger"),warning:n(
"warning"),cycle:n("cycle"),series:o=>o===void 0?i:r[o%gn]??i}}function yn(){let[t,e]=k(bn);return D(()=>{let n=()=>e(bn()),r=new MutationObserver(n);return r.observe(
document.body,{attributeFilter:["data-vscode-theme-kind"]}),st.addEventListener("change",n),()=>{r.disconnect(),st.removeEventListener("change",n)}},[]),{palette:C(
()=>yr(t),[t]),isDark:t,toggle:()=>e(!t)}}function it({title:t,hint:e,names:n,chosen:r,choose:i}){let o=U(null);D(()=>{let u=({target:l})=>{o.current&&!o.current.contains(l)&&(o.current.open=!1)};return addEventListener(
"pointerdown",u),()=>removeEventListener("pointerdown",u)},[]);let s=({key:u})=>{u!=="Escape"||!o.current||(o.current.open=!1,o.current.querySelector("summary")?.
focus())},c=u=>i(r.includes(u)?r.filter(l=>l!==u):[...r,u]);return n.length===0?null:a("details",{class:"menu",ref:o,onKeyDown:s,children:[a("summary",{class:r.
length>0?"active":"",children:[t,": ",r.length>0?`${r.length} of ${n.length}`:"all"]}),a("div",{role:"group","aria-label":t,children:[a("p",{class:"muted",children:e}),
n.map(u=>a("label",{children:[a("input",{type:"checkbox",checked:r.includes(u),onChange:()=>c(u)})," ",u]}))]})]})}function vn({view:t,step:e,selection:n,matches:r,searchBox:i,update:o}){let{run:s}=t,c=C(()=>[...new Set(s.variables.map(({name:m})=>m))].sort(),[s]),u=n.processes.
length+n.variables.length>0,l=r.indexOf(e)+1,f=`${r.length.toLocaleString("en")} ${r.length===1?"match":"matches"}`,d=m=>{m.key==="Enter"&&o({step:ce(r,e,m.shiftKey?
-1:1)??e}),(m.key==="Enter"||m.key==="Escape")&&m.preventDefault(),m.key==="Escape"&&document.getElementById("steps")?.focus()},p=m=>{Number.isInteger(m)&&o({step:Math.
max(1,Math.min(s.steps.length,m))-1})};return a("nav",{class:"toolbar","aria-label":"Steps and filters",children:[a("button",{"aria-label":"Previous step",onClick:()=>o(
{step:t.move(e,-1)}),children:"\u2191"}),a("button",{"aria-label":"Next step",onClick:()=>o({step:t.move(e,1)}),children:"\u2193"}),a("label",{children:["Step",
" ",a("input",{type:"number",min:1,max:s.steps.length,value:e+1,onChange:({currentTarget:m})=>p(m.valueAsNumber)},s.steps.length)," ","of ",s.steps.length.toLocaleString(
"en")]}),a(it,{title:"Processes",hint:"Show only the steps of:",names:s.lanes.map(({name:m})=>m),chosen:n.processes,choose:m=>o({processes:m})}),a(it,{title:"Va\
riables",hint:"Show only the steps that change:",names:c,chosen:n.variables,choose:m=>o({variables:m})}),u&&a("button",{onClick:()=>o({processes:[],variables:[]}),
children:["Clear filters (",(s.steps.length-t.rows.length).toLocaleString("en")," hidden)"]}),a("input",{type:"search",ref:i,"aria-label":"Search",placeholder:"\
Search labels, values and messages",value:n.query,onInput:({currentTarget:m})=>o({query:m.value}),onKeyDown:d}),a("output",{"aria-label":"Matches",class:"muted",
children:n.query.trim()&&(l>0?`${l.toLocaleString("en")} of ${f}`:f)})]})}function wn({initial:t}){let[e,n]=k(t),[r,i]=hn(),{processes:o,variables:s,query:c}=r,{palette:u,isDark:l,toggle:f}=yn(),d=C(()=>new Ie(e,{processes:o,variables:s}),
[e,o,s]),p=C(()=>new Le(d),[d]),m=C(()=>un(d,c),[d,c]),h=Math.min(r.step??e.finalStep,e.steps.length-1),g=v=>i({step:v}),_=an(e,v=>{n(v),i({step:void 0})}),b=U(
null),y=U(null),w=()=>y.current?.showModal(),M=[..._n(d,h,m,g),{keys:["/"],description:"Search",action:()=>b.current?.focus()},..._?[{keys:["u"],description:"Un\
do the last step",action:_.undo}]:[],{keys:["t"],description:"Switch the theme",action:f},{keys:["?"],description:"This list",action:w}];mn(M);let x=e.steps.length>
0;return a(R,{children:[a(pn,{run:e,select:g,children:[x&&a(qt,{view:d,summaries:p,step:h,palette:u}),a("button",{onClick:f,children:l?"Light theme":"Dark theme"}),
x&&a("button",{onClick:w,children:"Keys"})]}),x&&a(vn,{view:d,step:h,selection:r,matches:m,searchBox:b,update:i}),a("main",{children:[(x||_)&&a("div",{class:"ru\
n",children:[x&&a(Wt,{view:d,summaries:p,step:h,matches:m,palette:u,select:g}),_&&a(rn,{run:e,step:h,session:_,palette:u})]}),x&&a(tn,{view:d,step:h,select:g}),
!x&&!_&&a("div",{class:"inspector",children:[a(He,{run:e}),a("p",{class:"muted",children:"There are no steps to show."})]})]}),a(fn,{dialog:y,shortcuts:M})]})}function vr(){let t=C(()=>new ne(JSON.parse(document.getElementById("run")?.textContent??"")),[]);return a(wn,{initial:t})}function wr(){let[t]=Tt();return t?a(
"p",{role:"alert",class:"problem",children:["This run cannot be shown: ",t instanceof Error?t.message:"unknown error"]}):a(vr,{})}se(a(wr,{}),document.getElementById(
"app")??document.body);})();
