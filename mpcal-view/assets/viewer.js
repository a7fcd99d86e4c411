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
"use strict";(()=>{var ge,S,pt,Sn,z,at,mt,ft,De,pe,re,dt,Ue,Ve,We,xn,de={},he=[],kn=/acit|ex(?:s|g|n|p|$)|rph|grid|ows|mnc|ntw|ine[ch]|zoo|^ord|itera/i,ye=Array.isArray;function W(t,e){
for(var n in e)t[n]=e[n];return t}function Be(t){t&&t.parentNode&&t.parentNode.removeChild(t)}function Mn(t,e,n){var r,s,o,i={};for(o in e)o=="key"?r=e[o]:o=="r\
ef"?s=e[o]:i[o]=e[o];if(arguments.length>2&&(i.children=arguments.length>3?ge.call(arguments,2):n),typeof t=="function"&&t.defaultProps!=null)for(o in t.defaultProps)
i[o]===void 0&&(i[o]=t.defaultProps[o]);return me(t,i,r,s,null)}function me(t,e,n,r,s){var o={type:t,props:e,key:n,ref:r,__k:null,__:null,__b:0,__e:null,__c:null,
constructor:void 0,__v:s??++pt,__i:-1,__u:0};return s==null&&S.vnode!=null&&S.vnode(o),o}function R(t){return t.children}function fe(t,e){this.props=t,this.context=e}function X(t,e){if(e==null)return t.__?X(t.__,t.__i+1):null;for(var n;e<t.__k.length;e++)
if((n=t.__k[e])!=null&&n.__e!=null)return n.__e;return typeof t.type=="function"?X(t):null}function En(t){if(t.__P&&t.__d){var e=t.__v,n=e.__e,r=[],s=[],o=W({},
e);o.__v=e.__v+1,S.vnode&&S.vnode(o),Ge(t.__P,o,e,t.__n,t.__P.namespaceURI,32&e.__u?[n]:null,r,n??X(e),!!(32&e.__u),s),o.__v=e.__v,o.__.__k[o.__i]=o,bt(r,o,s),e.
__e=e.__=null,o.__e!=n&&ht(o)}}function ht(t){if((t=t.__)!=null&&t.__c!=null)return t.__e=t.__c.base=null,t.__k.some(function(e){if(e!=null&&e.__e!=null)return t.
__e=t.__c.base=e.__e}),ht(t)}function lt(t){(!t.__d&&(t.__d=!0)&&z.push(t)&&!_e.__r++||at!=S.debounceRendering)&&((at=S.debounceRendering)||mt)(_e)}function _e(){
try{for(var t,e=1;z.length;)z.length>e&&z.sort(ft),t=z.shift(),e=z.length,En(t)}finally{z.length=_e.__r=0}}function _t(t,e,n,r,s,o,i,c,u,l,m){var d,p,f,h,_,g,b=r&&
r.__k||he,y=e.length;for(u=$n(n,e,b,u,y),d=0;d<y;d++)(f=n.__k[d])!=null&&(p=f.__i!=-1&&b[f.__i]||de,f.__i=d,g=Ge(t,f,p,s,o,i,c,u,l,m),h=f.__e,f.ref&&p.ref!=f.ref&&
(p.ref&&ze(p.ref,null,f),m.push(f.ref,f.__c||h,f)),_==null&&h!=null&&(_=h),4&f.__u?(u=gt(f,u,t),p.__e&&(p.__e=null)):typeof f.type=="function"&&g!==void 0?u=g:h&&
(u=h.nextSibling),f.__u&=-7);return n.__e=_,u}function $n(t,e,n,r,s){var o,i,c,u,l,m=n.length,d=m,p=0;for(t.__k=new Array(s),o=0;o<s;o++)(i=e[o])!=null&&typeof i!=
"boolean"&&typeof i!="function"?(typeof i=="string"||typeof i=="number"||typeof i=="bigint"||i.constructor==String?i=t.__k[o]=me(null,i,null,null,null):ye(i)?i=
t.__k[o]=me(R,{children:i},null,null,null):i.constructor===void 0&&i.__b>0?i=t.__k[o]=me(i.type,i.props,i.key,i.ref?i.ref:null,i.__v):t.__k[o]=i,u=o+p,i.__=t,i.
__b=t.__b+1,c=null,(l=i.__i=Rn(i,n,u,d))!=-1&&(d--,(c=n[l])&&(c.__u|=2)),c==null||c.__v==null?(l==-1&&(s>m?p--:s<m&&p++),typeof i.type!="function"&&(i.__u|=4)):
l!=u&&(l==u-1?p--:l==u+1?p++:(l>u?p--:p++,i.__u|=4))):t.__k[o]=null;if(d)for(o=0;o<m;o++)(c=n[o])!=null&&(2&c.__u)==0&&(c.__e==r&&(r=X(c)),wt(c,c));return r}function gt(t,e,n){
var r,s;if(typeof t.type=="function"){for(r=t.__k,s=0;r&&s<r.length;s++)r[s]&&(r[s].__=t,e=gt(r[s],e,n));return e}t.__e!=e&&(e&&t.type&&!e.parentNode&&(e=X(t)),
e=n.insertBefore(t.__e,e||null));do e=e&&e.nextSibling;while(e!=null&&e.nodeType==8);return e}function Rn(t,e,n,r){var s,o,i,c=t.key,u=t.type,l=e[n],m=l!=null&&(2&l.__u)==0;if(l===null&&c==null||m&&c==l.key&&u==l.type)return n;if(r>(m?1:0)){for(s=n-1,o=n+
1;s>=0||o<e.length;)if((l=e[i=s>=0?s--:o++])!=null&&(2&l.__u)==0&&c==l.key&&u==l.type)return i}return-1}function ct(t,e,n){e[0]=="-"?t.setProperty(e,n??""):t[e]=
n==null?"":typeof n!="number"||kn.test(e)?n:n+"px"}function ue(t,e,n,r,s){var o,i;e:if(e=="style")if(typeof n=="string")t.style.cssText=n;else{if(typeof r=="str\
ing"&&(t.style.cssText=r=""),r)for(e in r)n&&e in n||ct(t.style,e,"");if(n)for(e in n)r&&n[e]==r[e]||ct(t.style,e,n[e])}else if(e[0]=="o"&&e[1]=="n")o=e!=(e=e.replace(
dt,"$1")),i=e.toLowerCase(),e=i in t||e=="onFocusOut"||e=="onFocusIn"?i.slice(2):e.slice(2),t.l||(t.l={}),t.l[e+o]=n,n?r?n[re]=r[re]:(n[re]=Ue,t.addEventListener(
e,o?We:Ve,o)):t.removeEventListener(e,o?We:Ve,o);else{if(s=="http://www.w3.org/2000/svg")e=e.replace(/xlink(H|:h)/,"h").replace(/sName$/,"s");else if(e!="width"&&
e!="height"&&e!="href"&&e!="list"&&e!="form"&&e!="tabIndex"&&e!="download"&&e!="rowSpan"&&e!="colSpan"&&e!="role"&&e!="popover"&&e in t)try{t[e]=n??"";break e}catch{}
typeof n=="function"||(n==null||n===!1&&e[4]!="-"?t.removeAttribute(e):t.setAttribute(e,e=="popover"&&n==1?"":n))}}function ut(t){return function(e){if(this.l){
var n=this.l[e.type+t];if(e[pe]==null)e[pe]=Ue++;else if(e[pe]<n[re])return;return n(S.event?S.event(e):e)}}}function Ge(t,e,n,r,s,o,i,c,u,l){var m,d,p,f,h,_,g,
b,y,w,$,v,k,P,D,V,H=e.type;if(e.constructor!==void 0)return null;128&n.__u&&(u=!!(32&n.__u),o=[c=e.__e=n.__e]),(m=S.__b)&&m(e);e:if(typeof H=="function"){d=i.length;
try{if(y=e.props,w=H.prototype&&H.prototype.render,$=(m=H.contextType)&&r[m.__c],v=m?$?$.props.value:m.__:r,n.__c?b=(p=e.__c=n.__c).__=p.__E:(w?e.__c=p=new H(y,
v):(e.__c=p=new fe(y,v),p.constructor=H,p.render=Cn),$&&$.sub(p),p.state||(p.state={}),p.__n=r,f=p.__d=!0,p.__h=[],p._sb=[]),w&&p.__s==null&&(p.__s=p.state),w&&
H.getDerivedStateFromProps!=null&&(p.__s==p.state&&(p.__s=W({},p.__s)),W(p.__s,H.getDerivedStateFromProps(y,p.__s))),h=p.props,_=p.state,p.__v=e,f)w&&H.getDerivedStateFromProps==
null&&p.componentWillMount!=null&&p.componentWillMount(),w&&p.componentDidMount!=null&&p.__h.push(p.componentDidMount);else{if(w&&H.getDerivedStateFromProps==null&&
y!==h&&p.componentWillReceiveProps!=null&&p.componentWillReceiveProps(y,v),e.__v==n.__v||!p.__e&&p.shouldComponentUpdate!=null&&p.shouldComponentUpdate(y,p.__s,
v)===!1){e.__v!=n.__v&&(p.props=y,p.state=p.__s,p.__d=!1),e.__e=n.__e,e.__k=n.__k,e.__k.some(function(G){G&&(G.__=e)}),he.push.apply(p.__h,p._sb),p._sb=[],p.__h.
length&&i.push(p),c=X(n);break e}p.componentWillUpdate!=null&&p.componentWillUpdate(y,p.__s,v),w&&p.componentDidUpdate!=null&&p.__h.push(function(){p.componentDidUpdate(
h,_,g)})}if(p.context=v,p.props=y,p.__P=t,p.__e=!1,k=S.__r,P=0,w)p.state=p.__s,p.__d=!1,k&&k(e),m=p.render(p.props,p.state,p.context),he.push.apply(p.__h,p._sb),
p._sb=[];else do p.__d=!1,k&&k(e),m=p.render(p.props,p.state,p.context),p.state=p.__s;while(p.__d&&++P<25);p.state=p.__s,p.getChildContext!=null&&(r=W(W({},r),p.
getChildContext())),w&&!f&&p.getSnapshotBeforeUpdate!=null&&(g=p.getSnapshotBeforeUpdate(h,_)),D=m!=null&&m.type===R&&m.key==null?vt(m.props.children):m,c=_t(t,
ye(D)?D:[D],e,n,r,s,o,i,c,u,l),p.base=e.__e,e.__u&=-161,p.__h.length&&i.push(p),b&&(p.__E=p.__=null)}catch(G){if(i.length=d,e.__v=null,u||o!=null){if(G.then){for(e.
__u|=u?160:128;c&&c.nodeType==8&&c.nextSibling;)c=c.nextSibling;o!=null&&(o[o.indexOf(c)]=null),e.__e=c}else if(o!=null)for(V=o.length;V--;)Be(o[V])}else e.__e=
n.__e;e.__k==null&&(e.__k=n.__k||[]),G.then||yt(e),S.__e(G,e,n)}}else o==null&&e.__v==n.__v?(e.__k=n.__k,e.__e=n.__e):c=e.__e=An(n.__e,e,n,r,s,o,i,u,l);return(m=
S.diffed)&&m(e),128&e.__u?void 0:c}function yt(t){t&&(t.__c&&(t.__c.__e=!0),t.__k&&t.__k.some(yt))}function bt(t,e,n){for(var r=0;r<n.length;r++)ze(n[r],n[++r],
n[++r]);S.__c&&S.__c(e,t),t.some(function(s){try{t=s.__h,s.__h=[],t.some(function(o){o.call(s)})}catch(o){S.__e(o,s.__v)}})}function vt(t){return typeof t!="obj\
ect"||t==null||t.__b>0?t:ye(t)?t.map(vt):t.constructor!==void 0?null:W({},t)}function An(t,e,n,r,s,o,i,c,u){var l,m,d,p,f,h,_,g=n.props||de,b=e.props,y=e.type;if(y==
"svg"?s="http://www.w3.org/2000/svg":y=="math"?s="http://www.w3.org/1998/Math/MathML":s||(s="http://www.w3.org/1999/xhtml"),o!=null){for(l=0;l<o.length;l++)if((f=
o[l])&&"setAttribute"in f==!!y&&(y?f.localName==y:f.nodeType==3)){t=f,o[l]=null;break}}if(t==null){if(y==null)return document.createTextNode(b);t=document.createElementNS(
s,y,b.is&&b),c&&(S.__m&&S.__m(e,o),c=!1),o=null}if(y==null)g===b||c&&t.data==b||(t.data=b);else{if(o=y=="textarea"&&b.defaultValue!=null?null:o&&ge.call(t.childNodes),
!c&&o!=null)for(g={},l=0;l<t.attributes.length;l++)g[(f=t.attributes[l]).name]=f.value;for(l in g)f=g[l],l=="dangerouslySetInnerHTML"?d=f:l=="children"||l in b||
l=="value"&&"defaultValue"in b||l=="checked"&&"defaultChecked"in b||ue(t,l,null,f,s);for(l in b)f=b[l],l=="children"?p=f:l=="dangerouslySetInnerHTML"?m=f:l=="va\
lue"?h=f:l=="checked"?_=f:c&&typeof f!="function"||g[l]===f||ue(t,l,f,g[l],s);if(m)c||d&&(m.__html==d.__html||m.__html==t.innerHTML)||(t.innerHTML=m.__html),e.__k=
[];else if(d&&(t.innerHTML=""),_t(e.type=="template"?t.content:t,ye(p)?p:[p],e,n,r,y=="foreignObject"?"http://www.w3.org/1999/xhtml":s,o,i,o?o[0]:n.__k&&X(n,0),
c,u),o!=null)for(l=o.length;l--;)Be(o[l]);c&&y!="textarea"||(l="value",y=="progress"&&h==null?t.removeAttribute("value"):h!=null&&(h!==t[l]||y=="progress"&&!h||
y=="option"&&h!=g[l])&&ue(t,l,h,g[l],s),l="checked",_!=null&&_!=t[l]&&ue(t,l,_,g[l],s))}return t}function ze(t,e,n){try{if(typeof t=="function"){var r=typeof t.
__u=="function";r&&t.__u(),r&&e==null||(t.__u=t(e))}else t.current=e}catch(s){S.__e(s,n)}}function wt(t,e,n){var r,s;if(S.unmount&&S.unmount(t),(r=t.ref)&&(r.current&&
r.current!=t.__e||ze(r,null,e)),(r=t.__c)!=null){if(r.componentWillUnmount)try{r.componentWillUnmount()}catch(o){S.__e(o,e)}r.base=r.__P=r.__n=null}if(r=t.__k)for(s=
0;s<r.length;s++)r[s]&&wt(r[s],e,n||typeof t.type!="function");n||Be(t.__e),t.__c=t.__=t.__e=void 0}function Cn(t,e,n){return this.constructor(t,n)}function oe(t,e,n){
var r,s,o,i;e==document&&(e=document.documentElement),S.__&&S.__(t,e),s=(r=typeof n=="function")?null:n&&n.__k||e.__k,o=[],i=[],Ge(e,t=(!r&&n||e).__k=Mn(R,null,
[t]),s||de,de,e.namespaceURI,!r&&n?[n]:s?null:e.firstChild?ge.call(e.childNodes):null,o,!r&&n?n:s?s.__e:e.firstChild,r,i),bt(o,t,i),t.props.children=null}ge=he.slice,S={__e:function(t,e,n,r){for(var s,o,i;e=e.__;)if((s=e.__c)&&!s.__)try{if((o=s.constructor)&&o.getDerivedStateFromError!=null&&(s.setState(o.getDerivedStateFromError(
t)),i=s.__d),s.componentDidCatch!=null&&(s.componentDidCatch(t,r||{}),i=s.__d),i)return s.__E=s}catch(c){t=c}throw t}},pt=0,Sn=function(t){return t!=null&&t.constructor===
void 0},fe.prototype.setState=function(t,e){var n;n=this.__s!=null&&this.__s!=this.state?this.__s:this.__s=W({},this.state),typeof t=="function"&&(t=t(W({},n),this.
props)),t&&W(n,t),t!=null&&this.__v&&(e&&this._sb.push(e),lt(this))},fe.prototype.forceUpdate=function(t){this.__v&&(this.__e=!0,t&&this.__h.push(t),lt(this))},
fe.prototype.render=R,z=[],mt=typeof Promise=="function"?Promise.prototype.then.bind(Promise.resolve()):setTimeout,ft=function(t,e){return t.__v.__b-e.__v.__b},
_e.__r=0,De=Math.random().toString(8),pe="__d"+De,re="__a"+De,dt=/(PointerCapture)$|Capture$/i,Ue=0,Ve=ut(!1),We=ut(!0),xn=0;var J,E,je,St,ve=0,Ct=[],A=S,xt=A.__b,kt=A.__r,Mt=A.diffed,Et=A.__c,$t=A.unmount,Rt=A.__;function se(t,e){A.__h&&A.__h(E,t,ve||e),ve=0;var n=E.__H||(E.__H={__:[],
__h:[]});return t>=n.__.length&&n.__.push({}),n.__[t]}function x(t){return ve=1,Tn(Pt,t)}function Tn(t,e,n){var r=se(J++,2);if(r.t=t,!r.__c&&(r.__=[n?n(e):Pt(void 0,
e),function(c){var u=r.__N?r.__N[0]:r.__[0],l=r.t(u,c);u!==l&&(r.__N=[l,r.__[1]],r.__c.setState({}))}],r.__c=E,!E.__f)){var s=function(c,u,l){if(!r.__c.__H)return!0;
var m=!1,d=r.__c.props!==c;if(r.__c.__H.__.some(function(f){if(f.__N){m=!0;var h=f.__[0];f.__=f.__N,f.__N=void 0,h!==f.__[0]&&(d=!0)}}),o){var p=o.call(this,c,u,
l);return m?p||d:p}return!m||d};E.__f=!0;var o=E.shouldComponentUpdate,i=E.componentWillUpdate;E.componentWillUpdate=function(c,u,l){if(this.__e){var m=o;o=void 0,
s(c,u,l),o=m}i&&i.call(this,c,u,l)},E.shouldComponentUpdate=s}return r.__N||r.__}function O(t,e){var n=se(J++,3);!A.__s&&Ke(n.__H,e)&&(n.__=t,n.u=e,E.__H.__h.push(
n))}function ie(t,e){var n=se(J++,4);!A.__s&&Ke(n.__H,e)&&(n.__=t,n.u=e,E.__h.push(n))}function U(t){return ve=5,C(function(){return{current:t}},[])}function C(t,e){var n=se(J++,7);return Ke(n.__H,e)&&(n.__=t(),n.__H=e,n.__h=t),n.__}function Tt(t){var e=se(J++,10),n=x();return e.__=t,E.componentDidCatch||(E.componentDidCatch=function(r,s){e.__&&e.__(r,s),n[1](r)}),[n[0],function(){n[1](void 0)}]}function Pn(){for(var t;t=Ct.shift();){var e=t.__H;if(t.__P&&e)try{e.__h.some(be),e.__h.some(qe),e.__h=[]}catch(n){e.__h=[],A.__e(n,t.__v)}}}A.__b=function(t){E=
null,xt&&xt(t)},A.__=function(t,e){t&&e.__k&&e.__k.__m&&(t.__m=e.__k.__m),Rt&&Rt(t,e)},A.__r=function(t){kt&&kt(t),J=0;var e=(E=t.__c).__H;e&&(je===E?(e.__h=[],
E.__h=[],e.__.some(function(n){n.__N&&(n.__=n.__N),n.u=n.__N=void 0})):(e.__h.some(be),e.__h.some(qe),e.__h=[],J=0)),je=E},A.diffed=function(t){Mt&&Mt(t);var e=t.
__c;e&&e.__H&&(e.__H.__h.length&&(Ct.push(e)!==1&&St===A.requestAnimationFrame||((St=A.requestAnimationFrame)||Ln)(Pn)),e.__H.__.some(function(n){n.u&&(n.__H=n.
u,n.u=void 0)})),je=E=null},A.__c=function(t,e){e.some(function(n){try{n.__h.some(be),n.__h=n.__h.filter(function(r){return!r.__||qe(r)})}catch(r){e.some(function(s){
s.__h&&(s.__h=[])}),e=[],A.__e(r,n.__v)}}),Et&&Et(t,e)},A.unmount=function(t){$t&&$t(t);var e,n=t.__c;n&&n.__H&&(n.__H.__.some(function(r){try{be(r)}catch(s){e=
s}}),n.__H=void 0,e&&A.__e(e,n.__v))};var At=typeof requestAnimationFrame=="function";function Ln(t){var e,n=function(){clearTimeout(r),At&&cancelAnimationFrame(
e),setTimeout(t)},r=setTimeout(n,35);At&&(e=requestAnimationFrame(n))}function be(t){var e=E,n=t.__c;typeof n=="function"&&(t.__c=void 0,n()),E=e}function qe(t){
var e=E;t.__c=t.__(),E=e}function Ke(t,e){return!t||t.length!==e.length||e.some(function(n,r){return n!==t[r]})}function Pt(t,e){return typeof e=="function"?e(t):
e}function j(t){if(typeof t=="object")return Array.isArray(t)?t:"set"in t?t.set:"map"in t?t.map:void 0}function B(t){return typeof t=="object"&&"map"in t&&!Array.
isArray(t)}function Z(t){return typeof t=="object"&&"set"in t}function we(t,e){return B(t)?t.map[e]?.[1]:j(t)?.[e]}function Y(t){return Array.isArray(t)?t.map(Y):
B(t)?{map:t.map.map(([e,n])=>[e,Y(n)])}:Z(t)?{set:t.set.map(Y)}:t}function Lt(t){return typeof t=="string"&&/^\w*[A-Za-z]\w*$/.test(t)}function ae(t){return Lt(
t)?`.${t}`:`[${N(t,60)}]`}function Se(t,e){return B(t)?ae(t.map[e]?.[0]??e):Z(t)?"{\u2026}":`[${e+1}]`}function L(t,e){return t.length<=e?t:`${t.slice(0,Math.max(
0,e-1)).replace(/[\ud800-\udbff]$/,"")}\u2026`}function M(t){let e=n=>`\\u${n.charCodeAt(0).toString(16).padStart(4,"0")}`;return t.replace(/(?![\n\t])[\p{Cc}\p{Cs}\p{Bidi_Control}\u2028\u2029\ufffe\uffff]/gu,
e)}function N(t,e=1/0){let n="",r=(i,c,u,l,m)=>{n+=i;for(let[d,p]of c.entries()){if(n.length>e)return;d>0&&(n+=u),m(p)}n+=l},s=i=>{typeof i=="boolean"?n+=i?"TRU\
E":"FALSE":typeof i=="number"?n+=String(i):typeof i=="string"?n+=M(JSON.stringify(L(i,e))):Array.isArray(i)?r("<<",i,", ",">>",s):"set"in i?r("{",i.set,", ","}",
s):"map"in i?o(i.map):n+=M(L("model"in i?i.model:i.text,e))},o=i=>{i.length===0?n+="<<>>":i.slice(0,e).every(([c])=>Lt(c))?r("[",i,", ","]",([c,u])=>{n+=`${c} |\
-> `,s(u)}):r("(",i," @@ ",")",([c,u])=>{s(c),n+=" :> ",s(u)})};return s(t),L(n,e)}var ke=class{constructor(e,n){this.steps=n;this.state=e.map(({initial:r})=>r===void 0?void 0:Y(r))}steps;state;log=[];starts=[];seek(e){for(this.starts.length>e+
1&&(this.undo(this.starts[e+1]??0),this.starts.length=e+1);this.starts.length<=e;){let n=this.steps[this.starts.length]?.changes??[];this.starts.push(this.log.length);
for(let r of n)this.apply(r)}}edits(e){return this.seek(e-1),this.starts.push(this.log.length),this.applyAll(this.steps[e]?.changes??[])}preview(e,n,r){this.seek(
e);let s=this.log.length,o=r(this.applyAll(n));return this.undo(s),o}marks(){let e=()=>({children:new Map,removed:[]}),n=e(),r=this.starts.at(-1)??0;for(let[s,o]of(this.
steps[this.starts.length-1]?.changes??[]).entries()){let i=n;for(let f of[o[0],...o[1]]){let h=i.children.get(f)??e();i.children.set(f,h),i=h}let c=this.log[r+s]?.
removed??[];if(o.length===3){i.action||Object.assign(i,{action:"replace",before:c[0]});continue}let[,,u,l,m]=o,d=[...i.children].filter(([f])=>f<u||f>=u+l),p=m.
length-l;i.children=new Map(d.map(([f,h])=>[f<u?f:f+p,h]));for(let f of m.keys())i.children.set(u+f,{...e(),action:"insert"});for(let f of c)f!==void 0&&i.removed.
push(f)}return n}applyAll(e){return e.flatMap(n=>{let r=n[0],s=this.state[r],o="";for(let u of n[1])o+=Se(s,u),s=we(s,u);let i=this.apply(n);if(n.length===3)return[
{variable:r,path:o,action:"replace",before:s,after:n[2]}];let c=(u,l)=>B(s)?[o+ae(u[0]),u[1]]:[Z(s)?o:`${o}[${n[2]+l+1}]`,u];return[...i.map(c).map(([u,l])=>({variable:r,
path:u,action:"remove",before:l})),...n[4].map(c).map(([u,l])=>({variable:r,path:u,action:"insert",after:l}))]})}apply(e){let n=this.state,r=e[0];for(let o of e[1]){
let i=n[r];[n,r]=B(i)?[i.map[o]??[],1]:[j(i)??[],o]}let s=e.length===3?Xe(n,r,1,[Y(e[2])]):Xe(j(n[r])??[],e[2],e[3],e[4].map(Y));return this.log.push(s),s.removed}undo(e){
for(let{array:n,at:r,inserted:s,removed:o}of this.log.splice(e).reverse())Xe(n,r,s,o)}},xe=1e4;function Xe(t,e,n,r){let s=t.splice(e,n,...r.slice(0,xe));for(let o=xe;o<
r.length;o+=xe)t.splice(e+o,0,...r.slice(o,o+xe));return{array:t,at:e,inserted:r.length,removed:s}}var Me=class{constructor(e){this.document=e;this.files=(e.sources??[]).map(({text:n})=>n.split(/\r?\n/))}document;files;comments=new Map;span(e){return e===void 0?
void 0:this.document.spans?.[e]}name(e){return this.document.sources?.[e]?.name??""}lines(e){return this.files[e]??[]}body(e){return this.span(e.label===void 0?
void 0:this.document.labels?.[e.label]?.span)}caption(e){let n=this.body(e),r=e.branches?.find(({text:s,span:o})=>s.startsWith("either")&&ee(n,this.span(o)))?.span;
if(r!==void 0)return this.comments.has(r)||this.comments.set(r,this.openingComment(r)),this.comments.get(r)}definition([e,n]){let r=this.lines(e);for(let s=n;s>
0;s-=1){let o=/^\s*((?:mapping\s+macro|macro|procedure|archetype)\s+\w+)/.exec(r[s-1]??"")?.[1];if(o)return{line:s,heading:o}}}openingComment(e){let[n,r]=this.span(
e)??[0,0],s=this.lines(n),o=u=>/^\s*\\\*+\s*(.*)$/.exec(s[u-1]??"")?.[1],i=/^\s*(\}\s*)?(either|or)?\s*\{?\s*$/.test(s[r-1]??"")?r+1:r;for(;o(i-1)!==void 0;)i-=
1;let c=[];for(let u=i;o(u)!==void 0;u+=1)c.push(o(u));return c.join(" ").split(/\.(?:\s|$)/)[0]||void 0}};function ee(t,e){return!!t&&!!e&&t[0]===e[0]&&t[1]<=e[1]&&
e[3]<=t[3]}var te=class{constructor(e){this.document=e;if(e.format!=="mpcal-run"||e.version!==1)throw new Error(`expected version 1 of the format mpcal-run, found version ${e.
version} of ${e.format}`);this.steps=e.steps??[],this.lanes=e.lanes??[],this.variables=e.variables??[],this.messages=e.messages??[],this.faults=e.faults??[],this.
outcome=e.outcome,this.sources=new Me(e),this.finalStep=Math.min(this.outcome.step??1/0,this.steps.length-1);for(let n of this.messages)Nt(this.messagesByStep,[
n.sent,n.received,n.lost],n),n.channel&&this.channels.add(n.channel.split(/[[.]/,1)[0]??"");for(let n of this.faults)Nt(this.faultsByStep,[n.start,n.end],n)}document;steps;lanes;variables;messages;faults;outcome;sources;finalStep;channels=new Set;messagesByStep=new Map;faultsByStep=new Map;get hasFailed(){
return!["ok","incomplete"].includes(this.outcome.kind)}cursor(){return new ke(this.variables,this.steps)}step(e){return this.steps[e]??{}}laneName(e){return e===
void 0?void 0:this.lanes[e]?.name}stepName(e){return(e.label===void 0?void 0:this.document.labels?.[e.label]?.name)??e.text?.split(`
`,1)[0]??(e.kind==="initial"?"Initial state":"Step")}messagesAt(e){return this.messagesByStep.get(e)??[]}faultsAt(e){return this.faultsByStep.get(e)??[]}repeats(e){
let{cycle:n}=this.outcome;return n!==void 0&&e>=Math.min(n+1,this.steps.length-1)}cycleText(){let{cycle:e}=this.outcome,n=this.steps.length;return e===void 0?void 0:
e+1>=n?`The run stays in the state of step ${n} forever.`:`${e+2===n?`Step ${n} repeats`:`Steps ${e+2} to ${n} repeat`} forever: step ${n} returns to the state \
of step ${e+1}.`}};function Nt(t,e,n){for(let r of e){if(r===void 0)continue;let s=t.get(r);s?s.at(-1)!==n&&s.push(n):t.set(r,[n])}}var Ee="ui-monospace, Menlo, Consolas, 'DejaVu Sans Mono', monospace";function $e({columns:t,run:e},n){let r=e.messages.length>0?210:130;return Math.floor(Math.max(84,Math.min(r,n/Math.max(1,t.length))))}var ne=class{constructor(e,n,r,s){
this.view=e;this.first=n;this.end=r;this.laneWidth=s;this.width=e.columns.length*s,this.height=(r-n)*46}view;first;end;laneWidth;width;height;get steps(){return this.
view.rows.slice(this.first,this.end)}x(e){let n=this.view.column(e);return n===void 0?void 0:(n+.5)*this.laneWidth}y(e){return(this.view.row(e)-this.first+.5)*46}overlaps(e,n){
return this.view.row(n)>=this.first-1&&this.view.row(e)<=this.end}clamp(e){return Math.max(-46,Math.min(this.height+46,e))}};var Nn=0;function a(t,e,n,r,s,o){e||(e={});var i,c,u=e;if("ref"in u)for(c in u={},e)c=="ref"?i=e[c]:u[c]=e[c];var l={type:t,props:u,key:n,ref:i,__k:null,__:null,__b:0,__e:null,
__c:null,constructor:void 0,__v:--Nn,__i:-1,__u:0,__source:s,__self:o};if(typeof t=="function"&&(i=t.defaultProps))for(c in i)u[c]===void 0&&(u[c]=i[c]);return S.
vnode&&S.vnode(l),l}var Fn=200;function Ft({frame:t,palette:e}){let{faults:n,steps:r}=t.view.run,s=n.filter(({start:o,end:i=r.length})=>t.overlaps(o,i));return a(R,{children:s.slice(
-Fn).map(o=>a(Hn,{fault:o,frame:t,palette:e}))})}function Hn({fault:t,frame:e,palette:n}){let{kind:r,text:s,start:o,end:i=e.view.run.steps.length}=t,u=(t.lanes?.
length?t.lanes:e.view.columns).flatMap(_=>e.x(_)??[]),l=e.clamp(e.y(o)-46*.3),m=e.clamp(e.y(i)+46*.3)-l,d=r==="crash"?n.danger:n.warning,p=r==="partition"?e.laneWidth/
2:14,f=r==="partition"?u.flatMap(_=>[_-p,_+p]):[],h=f.filter(_=>_>0&&_<e.width&&f.indexOf(_)===f.lastIndexOf(_));return a("g",{class:`fault ${["crash","partitio\
n"].includes(r)?r:"other"}`,fill:d,children:[a("title",{children:M(s)}),u.map(_=>a("rect",{x:_-p,y:l,width:2*p,height:m,rx:r==="partition"?0:5,"fill-opacity":.16})),
h.map(_=>a("path",{d:`M${_} ${l}v${m}`,stroke:d,"stroke-width":2,"stroke-dasharray":"7 4"})),r==="crash"&&e.overlaps(o,o)&&u.map(_=>a(Je,{x:_,y:e.y(o),colour:d}))]})}
function Je({x:t,y:e,colour:n}){return a("path",{d:`M${t+4} ${e-12}l-12 14h7l-3 10l12 -14h-7z`,fill:n})}var In=60,On=32,Ye=8,Dn=24;function Ht(t){let{view:e}=t,n=[],r=new Set(t.steps.flatMap(o=>e.run.messagesAt(o).slice(0,On))),s=r.size+In;for(let o of e.run.messages){
let{sent:i,received:c=o.lost}=o;if(r.size>=s)break;i===void 0||c===void 0||!t.overlaps(i,c)||e.showsStep(i)&&e.showsStep(c)&&r.add(o)}for(let o of r){let i=Vn(t,
o);i&&n.push(i)}return Un(t,n),n}function Vn(t,e){let{sent:n,received:r,lost:s}=e,o=r!==void 0?"received":s!==void 0?"lost":"pending",i=r??s,[c,u]=[n===void 0?void 0:
t.x(e.from),t.x(e.to)],l=t.laneWidth*.42,m=h=>h>t.width/2?-1:1;if(c===void 0||n===void 0){if(u===void 0||i===void 0)return;let h={x:u,y:t.y(i)},_={x:u+m(u)*l,y:h.
y-46/2};return{message:e,fate:o,from:_,to:Re(_,h,Ye)}}let d={x:c,y:t.y(n)};if(u===void 0||i===void 0||i===n){let h=u!==void 0&&u!==c;if(h&&o==="received")return{
message:e,fate:o,from:d,to:Re(d,{x:u,y:d.y},2)};let _=h?u-Math.sign(u-c)*16:c+m(c)*l;return{message:e,fate:o,from:d,to:{x:_,y:d.y+46*.42}}}let p={x:u,y:t.y(i)};
if(u!==c)return{message:e,fate:o,...Wn(t,d,Re(d,p,o==="lost"?18:Ye))};[d.y,p.y]=[t.clamp(d.y),t.clamp(p.y)];let f={x:u-m(u)*l*1.5,y:(d.y+p.y)/2};return{message:e,
fate:o,from:d,bend:f,to:Re(f,p,Ye)}}function Re(t,e,n){let r=n/Math.hypot(e.x-t.x,e.y-t.y);return{x:e.x-(e.x-t.x)*r,y:e.y-(e.y-t.y)*r}}function Wn(t,e,n){let r=s=>({
x:e.x+(n.x-e.x)*(s-e.y)/(n.y-e.y),y:s});return e.y===n.y?{from:e,to:n}:{from:r(t.clamp(e.y)),to:r(t.clamp(n.y))}}function Un(t,e){let n=new Map;for(let r of e){
let{message:s,from:o,to:i}=r,c=t.x(s.from)===void 0||s.received!==void 0&&t.x(s.to)!==void 0,u=c?s.received??s.lost:s.sent,l=t.x(c?s.to:s.from);if(u===void 0||l===
void 0||!t.view.showsStep(u)||!t.overlaps(u,u))continue;let m=r.bend?l>t.width/2?-1:1:Math.sign((c?o.x:i.x)-l)||1,d=`${u} ${m} ${String(c)}`,p={x:l+m*Dn,y:t.y(u)+
4},f=n.get(d)??{arrow:r,at:p,side:m,labels:new Set};n.set(d,f),f.labels.add(s.label)}for(let[r,{arrow:s,at:o,side:i,labels:c}]of n){let u=c.size>1?` +${c.size-1}`:
"",l=Math.floor((i>0?t.width-o.x:o.x)/6.7)-u.length,m=L(M(s.message.label),Math.min(l,60))+u,p=r.endsWith("false")&&n.has(r.replace("false","true"))?o.y+14:r.endsWith(
"false")?o.y-6:o.y;s.label={x:o.x,y:p,text:m,anchor:i>0?"start":"end"}}}function It({frame:t,palette:e,selected:n}){let r=Ht(t),s=({message:i})=>n!==void 0&&[i.sent,i.received,i.lost].includes(n),o=({fate:i,message:c})=>i==="lost"?e.
danger:e.series(c.from);return a(R,{children:[r.map(i=>a(Ze,{arrow:i,colour:o(i),width:s(i)?2.6:1.3})),r.map(({label:i,fate:c})=>i&&a("text",{x:i.x,y:i.y,"text-\
anchor":i.anchor,fill:{received:e.text,lost:e.danger,pending:e.muted}[c],stroke:e.background,"stroke-width":3,"stroke-linejoin":"round","paint-order":"stroke",children:i.
text}))]})}var Bn={received:"M0 0L-9 -4L-9 4Z",lost:"M-5 -5L5 5M-5 5L5 -5",pending:"M0 0a3.5 3.5 0 1 0 7 0a3.5 3.5 0 1 0 -7 0"};function Ze({arrow:t,colour:e,width:n}){
let{from:r,to:s,bend:o,fate:i,message:c}=t,u=o??r,l=Math.round(Math.atan2(s.y-u.y,s.x-u.x)*180/Math.PI),[m,d,p]=[r,u,s].map(({x:f,y:h})=>`${f.toFixed(1)} ${h.toFixed(
1)}`);return a("g",{class:`message ${i}`,stroke:e,"stroke-width":n,fill:"none",children:[a("title",{children:M(c.label)}),a("path",{d:`M${m}${o?`Q${d} `:"L"}${p}`,
"stroke-dasharray":i==="received"?void 0:"4 4"}),a("path",{d:Bn[i],transform:`translate(${p}) rotate(${i==="lost"?0:l})`,fill:i==="received"?e:void 0,"stroke-wi\
dth":i==="lost"?2.2:void 0})]})}function Ce({frame:t,palette:e,selected:n}){let{run:r,columns:s}=t.view,o=i=>{let{lane:c,kind:u}=r.step(i),[l,m]=[t.x(c),t.y(i)],d=r.faultsAt(i).some(_=>_.kind===
"crash"&&_.start===i);if(l===void 0||d)return null;let p=u==="failed"||u==="rejected",f=p?e.danger:u==="unchecked"?e.muted:e.series(c);return a("g",{stroke:f,"s\
troke-width":1.5,children:[a("circle",{cx:l,cy:m,r:p?9:i===n?7:5,fill:u!==void 0&&!p?e.background:f}),p&&a("path",{d:`M${l-4} ${m-4}l8 8m0 -8l-8 8`,stroke:e.background,
"stroke-width":2})]})};return a("g",{"font-family":Ee,"font-size":11,children:[s.map(i=>a("path",{d:`M${t.x(i)??0} 0v${t.height}`,stroke:e.series(i),"stroke-opa\
city":.35,"stroke-width":2})),a(Ft,{frame:t,palette:e}),a(It,{frame:t,palette:e,selected:n}),t.steps.map(o)]})}function Ot({run:t,palette:e}){let n=C(()=>{let{messages:s,faults:o}=t,i=(l,m)=>a(Ze,{arrow:{fate:l,message:{label:""},from:{x:0,y:12},to:{x:24,y:12}},colour:m,
width:1.3}),c=a("rect",{x:8,y:3,width:18,height:18,fill:e.warning,"fill-opacity":.3});return[[s.some(({received:l})=>l!==void 0),i("received",e.text),"message, \
from send to receive"],[s.some(({received:l,lost:m})=>(l??m)===void 0),i("pending",e.text),"not received"],[s.some(({lost:l})=>l!==void 0),i("lost",e.danger),"l\
ost"],[o.some(({kind:l})=>l==="crash"),a(Je,{x:20,y:12,colour:e.danger}),"crash"],[o.some(({kind:l})=>l!=="crash"),c,"partition or other fault"]].filter(([l])=>l)},
[t,e]),r=t.cycleText();return a("p",{class:"legend",children:[r&&a("span",{class:"cycle",children:["\u21BB ",r]}),n.map(([,s,o])=>a("span",{children:[a("svg",{width:34,
height:24,"aria-hidden":"true",children:s}),o]})),a("span",{children:"Time runs downwards. Select a step to see its source and state."})]})}var Gn=8e6,Dt=6,Qe=34;function Vt(t,e,n){let[r,s]=x(0),[[o,i],c]=x([0,0]),u=e*46,l=Math.min(u,Gn),m=u>l?(u-i)/(l-i):1;ie(()=>{let _=t.current;if(!_)return;let g=()=>c(
[_.clientWidth,Math.max(46,_.clientHeight-Qe)]),b=()=>s(_.scrollTop),y=new ResizeObserver(g);return y.observe(_),_.addEventListener("scroll",b),g(),()=>{y.disconnect(),
_.removeEventListener("scroll",b)}},[t]),ie(()=>{let _=t.current;if(!_||i===0)return;let[g,b]=[_.scrollTop*m,n*46],y=Math.min(b,Math.max(g,b+46-i)),w=Math.abs(y-
g)>92?b-i/2:y;y!==g&&(_.scrollTop=w/m),s(_.scrollTop)},[t,n,e,m,i]);let d=Math.max(0,Math.min(r,l-i)),p=d*m,f=Math.max(0,Math.floor(p/46)-Dt),h=Math.min(e,Math.
ceil((p+i)/46)+Dt);return{first:f,end:h,top:d-p+f*46,height:l,viewportWidth:o}}function Te({summary:t,colour:e}){let{process:n,name:r,caption:s,tags:o,effects:i}=t;return a("span",{class:"step-text",children:[a("span",{class:"headline",children:[
o.map(c=>a(R,{children:[a("span",{class:"tag","data-tag":c,children:c})," "]})),a("b",{style:{color:e},children:n??r})," ",n!==void 0&&r," ",s&&a("span",{class:"\
caption",children:s})]})," ",a("code",{class:"effects",title:i.join(`
`),children:i.join(", ")})]})}function Wt({view:t,summaries:e,step:n,matches:r,palette:s,select:o}){let{run:i,rows:c,columns:u}=t,l=U(null),{first:m,end:d,top:p,height:f,viewportWidth:h}=Vt(
l,c.length,Math.floor(t.row(n))),_=C(()=>new Set(r),[r]),g=new ne(t,m,d,$e(t,h*.46)),b=Math.max(h-g.width,Math.min(380,h*.6)),y=`${b+g.width}px`,w=i.lanes.length===
0,$=v=>{let{lane:k,label:P,kind:D,time:V}=i.step(v),H=s.series(w?P:k),G=["row",_.has(v)&&"match",i.repeats(v)&&"repeats",D==="unchecked"&&"unchecked"];return a(
"div",{id:`step-${v+1}`,role:"option","aria-selected":v===n,"aria-posinset":t.row(v)+1,"aria-setsize":c.length,class:G.filter(Boolean).join(" "),style:{height:`${46}\
px`},onClick:()=>o(v),children:a("div",{class:"description",style:{width:`${b}px`},children:[a("span",{class:"number",style:{minWidth:`${String(i.steps.length).
length+1}ch`},children:v+1})," ",w&&a("span",{class:"milestone",style:{color:H}}),a(Te,{summary:e.of(v),colour:H}),V!==void 0&&a("span",{class:"time",children:[
V.toFixed(3)," s"]})]})},v)};return a("section",{class:"diagram","aria-label":w?"Timeline":"Sequence diagram",children:[a("div",{class:"scroller",ref:l,children:[
a("div",{class:"heading",style:{width:y,height:`${Qe}px`},children:[a("div",{class:"description",style:{width:`${b}px`},children:[w?"Actions":"Steps"," and what\
 they change"]}),u.map(v=>a("div",{class:"lane",title:i.laneName(v),style:{width:`${g.laneWidth}px`,color:s.series(v)},children:[i.lanes[v]?.group&&a("small",{children:i.
lanes[v].group}),i.laneName(v)]}))]}),a("div",{class:"content",style:{width:y,height:`${f}px`},children:a("div",{class:"window",style:{top:`${p}px`},children:[a(
"div",{id:"steps",role:"listbox","aria-label":"Steps",tabIndex:0,"aria-activedescendant":g.steps.includes(n)?`step-${n+1}`:void 0,children:g.steps.map($)}),a("s\
vg",{class:"lanes","aria-hidden":"true",width:g.width,height:g.height,style:{left:`${b}px`},children:a(Ce,{frame:g,palette:s,selected:n})})]})})]}),a(Ot,{run:i,
palette:s})]})}var Ut=typeof acquireVsCodeApi=="function"?acquireVsCodeApi():void 0;function Bt(t,e,n){if(Ut){Ut.postMessage({type:"save",name:t,text:n});return}let r=document.
createElement("a");r.href=URL.createObjectURL(new Blob([n],{type:e})),r.download=t,r.click(),setTimeout(()=>URL.revokeObjectURL(r.href),6e4)}var Gt=12,zt=48;function zn(t,{variable:e,path:n,action:r,before:s,after:o},i=zt){let c=(t.variables[e]?.name??"")+n,[u,l]=[s,o].map(m=>m===void 0?void 0:N(m,i));
return r==="insert"?`${c} + ${l??""}`:r==="remove"?`${c} \u2212 ${u??""}`:u===void 0?`${c} = ${l??""}`:`${c}: ${u} \u2192 ${l??""}`}function et(t,e){let n=({variable:r,
path:s,action:o,after:i})=>{let c=t.variables[r]?.name??"";return t.channels.has(c)?5:c==="pc"?4:o!=="replace"||typeof i=="object"?3:typeof i=="string"?0:s.includes(
".")?2:t.variables[r]?.lane===void 0?1.5:1};return e.toSorted((r,s)=>n(r)-n(s))}function tt(t,e,n){let r=et(t,n).slice(0,Gt),s=r.map(u=>zn(t,u));n.length>r.length&&
s.push("\u2026");let o=e.label===void 0?e.text?.split(`
`).slice(1).join(" "):e.text;if(o&&s.unshift(M(L(o,300))),s.length===0)for(let[u,l,m]of e.accesses?.slice(0,Gt)??[])s.push(`${u} ${l}: ${N(m,zt)}`);let i=e.kind&&
["failed","rejected","unchecked"].includes(e.kind)?[e.kind]:[],c=M(L(t.stepName(e),300));return{process:t.laneName(e.lane),name:c,caption:t.sources.caption(e),tags:i,
effects:s}}var Pe=class{constructor(e){this.view=e;this.cursor=e.run.cursor()}view;cache=new Map;cursor;of(e){let n=this.cache.get(e);if(n)return n;let{run:r}=this.
view,s=this.cursor.edits(e).filter(({variable:i})=>this.view.showsVariable(i)),o=tt(r,r.step(e),s);for(let{kind:i,start:c}of r.faultsAt(e)){let u=i==="other"?"f\
ault":i;c===e&&!o.tags.includes(u)&&o.tags.push(u)}return e===r.finalStep&&["invariant","property","deadlock"].includes(r.outcome.kind)&&o.tags.push(r.outcome.kind===
"deadlock"?"deadlock":"violation"),this.cache.set(e,o),o}};function le({process:t,name:e,caption:n,tags:r}){return[t,e+(n?`: ${n}`:""),...r.map(s=>`(${s})`)].filter(
Boolean).join(" ")}function q(t){let e=/[^\p{L}\p{N} _.,()=+/-]|(?<=direction) /gu;return L(M(t),100).replace(/\$(?=\$)|:(?=fa-)/g,"$&\u200B").replace(e,r=>`#${r.codePointAt(0)??0}\
;`)||"#32;"}function jt(t,e,[n,r]){let s=t.rows.slice(n,r),[o,...i]=(t.columns.length>0?jn:qn)(t,e,s);return`${[o,...i.map(c=>`    ${c}`)].join(`
`)}
`}function jn(t,e,n){let{run:r,columns:s}=t,o=l=>t.column(l)===void 0?void 0:`p${l??0}`,i=[...new Set([s[0],s.at(-1)])].map(o).join(","),c=["sequenceDiagram",...s.
map(l=>`participant p${l} as ${q(r.laneName(l)??"")}`)],u=!1;for(let l of n){r.repeats(l)&&!u&&c.push("loop forever"),u=r.repeats(l);let[m,d]=[[],[]];for(let{label:h,
from:_,to:g,sent:b,received:y,lost:w}of r.messagesAt(l)){let[$,v]=[o(_),o(g)];if(!$||!v||(y===l&&m.push(`${$}->>${v}: ${q(h)}`),y!==void 0||b!==l))continue;let[
k,P]=w===void 0?["--)","not received"]:["--x","lost"];d.push(`${$}${k}${v}: ${q(h)} (${P})`)}let p={...e.of(l),process:void 0},f=`Note over ${o(r.step(l).lane)??
i}: ${l+1}. ${q(le(p))}`;c.push(...m,f,...d);for(let{text:h,start:_}of r.faultsAt(l))h!==p.name&&c.push(`Note over ${i}: ${_===l?"":"end of "}${q(h)}`)}return u&&
c.push("end"),n.includes(r.finalStep)&&c.push(`Note over ${i}: ${q(r.outcome.summary)}`),c}function qn({run:t},e,n){let r=["flowchart TD"];for(let[i,c]of n.entries()){
let u=e.of(c),l=[`${c+1}. ${le(u)}`,...u.effects.slice(0,3)].map(q).join("<br>");r.push(`s${c}["Step ${l}"]`),i>0&&r.push(`s${n[i-1]??0} --> s${c}`)}let[s,o]=[n.
find(i=>t.repeats(i)),n.at(-1)??0];return s!==void 0&&r.push(`s${o} -. forever .-> s${s}`),n.includes(t.finalStep)&&r.push(`s${t.finalStep} --- outcome(["${q(t.
outcome.summary)}"])`),r}var Q=16,Le=72;function qt(t,e,[n,r],s){let{run:o,columns:i}=t,c=new ne(t,n,r,$e(t,480)),u=Q+(String(o.steps.length).length+2)*6.7+12,l=i.length>0?480:760,m=Math.
round(u+l),d=o.cycleText(),[p,f]=[m+c.width+Q,Le+c.height+Q+(d?20:0)],h=(w,$)=>L(M(w),Math.floor($/6.7)),_=M(`${o.document.title}: ${o.outcome.summary}`),g=w=>{
let $=e.of(w),{lane:v,label:k}=o.step(w),P=c.y(w),D=s.series(o.lanes.length>0?v:k),V=o.repeats(w)?s.cycle:$.tags.length>0&&!$.tags.includes("unchecked")&&s.danger;
return a("g",{children:[V&&a("rect",{y:P-46/2,width:p,height:46,fill:V,"fill-opacity":.08}),a("text",{x:u-20,y:P+4,"text-anchor":"end",fill:s.muted,children:w+1}),
a("circle",{cx:u-10,cy:P,r:3,fill:D}),a("text",{x:u,y:P-4,fill:D,"font-weight":"bold",children:h(le($),l)}),a("text",{x:u,y:P+12,fill:s.text,children:h($.effects.
join(", "),l)})]})},b=document.createElement("div");oe(a("svg",{width:p,height:f,viewBox:`0 0 ${p} ${f}`,role:"img","font-family":Ee,"font-size":11,children:[a(
"title",{children:_}),a("rect",{width:p,height:f,rx:8,fill:s.background}),a("text",{x:Q,y:30,"font-size":15,"font-weight":"bold",fill:o.hasFailed?s.danger:s.text,
children:h(_,(p-2*Q)*11/15)}),i.map(w=>a("text",{x:m+(c.x(w)??0),y:Le-10,"text-anchor":"middle","font-weight":"bold",fill:s.series(w),children:h(o.laneName(w)??
"",c.laneWidth)})),a("g",{transform:`translate(0 ${Le})`,children:c.steps.map(g)}),a("svg",{x:m,y:Le,width:c.width,height:c.height,children:a(Ce,{frame:c,palette:s})}),
d&&a("text",{x:Q,y:f-Q,fill:s.cycle,"font-weight":"bold",children:d})]}),b);let y=new XMLSerializer().serializeToString(b.firstChild??b);return oe(null,b),`${y}\

`}var Kn=1e3,Xn=400,Jn=5e4;function Kt({view:t,summaries:e,step:n,palette:r}){let[s,o]=x(""),{rows:i,run:c}=t,u=p=>{let f=Math.max(0,Math.min(Math.floor(t.row(n)-
p/2+.5),i.length-p));return[f,Math.min(i.length,f+p)]},l=([p,f],h,_,g)=>{let b=c.document.title.replace(/^.*[/\\]|\.tla$/g,"").replace(/[^\w-]+/g,"-").slice(0,60);
Bt(`${b||"run"}.${h}`,_,g),o(f-p<i.length?`Exported steps ${(i[p]??0)+1} to ${(i[f-1]??0)+1}.`:"")},m=()=>{let p=u(Kn);l(p,"svg","image/svg+xml",qt(t,e,p,r))},d=p=>{
let f=jt(t,e,u(p));f.length>Jn&&p>1?d(Math.floor(p*.7)):l(u(p),"mmd","text/plain",f)};return a(R,{children:[a("output",{"aria-label":"Export",class:"muted",children:s}),
a("button",{onClick:m,children:"Export SVG"}),a("button",{onClick:()=>d(Xn),children:"Export Mermaid"})]})}function F({count:t,item:e,batch:n=50,pinned:r=[]}){let[s,o]=x(n),i=Array.from({length:Math.min(t,s)},(l,m)=>m),c=[...r].filter(l=>l>=s&&l<t).sort((l,m)=>l-m).slice(
0,n),u=t-i.length-c.length;return a(R,{children:[i.map(e),u>0&&a("li",{children:a("button",{class:"link",onClick:()=>o(s*3),children:[u.toLocaleString("en")," m\
ore\u2026"]})}),c.map(e)]})}function K({title:t,heading:e="h3",isCollapsed:n,children:r}){let[s,o]=x(),i=s??!n;return a("section",{"aria-label":t,children:[a(e,{children:a("button",{class:"\
disclosure","aria-expanded":i,onClick:()=>o(!i),children:t})}),i&&r]})}var Yn="archetype assert await call either else elsif end goto if macro mapping or print procedure process return skip then when while with yield CASE CHOOSE DO\
MAIN ELSE ENABLED EXCEPT FALSE IF IN LET OTHER SUBSET THEN TRUE UNCHANGED UNION",Zn=new RegExp(String.raw`(\\\*.*|\(\*.*?(?:\*\)|$))|("(?:[^"\\]|\\.)*"?)|(?<![\\.])\b(${Yn.
replaceAll(" ","|")})\b`,"g"),Qn=2e3;function Ne(t){let e=M(L(t,Qn)),n=[],r=0;for(let{0:s,1:o,2:i,index:c}of e.matchAll(Zn))n.push(e.slice(r,c),a("span",{class:o?
"comment":i?"string":"keyword",children:s})),r=c+s.length;return[...n,e.slice(r)]}var Xt=25,er=120;function Fe({sources:t,source:e,heading:n,ranges:r,markers:s}){let[o,i]=x([]),c=t.lines(e),u=new Set;for(let[g,b]of[...r,...o])for(let y=Math.max(
1,g);y<=Math.min(b,c.length,g+er);y+=1)u.add(y);let l=[...u].sort((g,b)=>g-b),m=g=>c[g-1]??"",d=Math.min(...l.map(g=>/[^ ]/.exec(m(g))?.index??1/0)),p=(g,b)=>a(
"button",{class:"link",onClick:()=>i([...o,g]),children:b}),[f=1,h=c.length]=[l[0],l.at(-1)],_=(g,b)=>{let y=s.filter(({span:k})=>k[0]===e&&k[1]<=g&&g<=k[3]),w=[
"culprit","taken","entered"].find(k=>y.some(P=>P.kind===k))??"",$=new Set(y.flatMap(({span:k,note:P})=>P&&k[1]===g?[P]:[])),v=g-(l[b-1]??g-1)-1;return a(R,{children:[
v>0&&a("div",{class:"fold",children:p([g-v,g],`\u22EF ${v} ${v===1?"line":"lines"}`)}),a("div",{class:`code ${w}`,children:[a("span",{class:"number",children:g}),
a("code",{children:[Ne(m(g).slice(d)),[...$].map(k=>a("span",{class:"note",title:L(k,2e3),children:L(k,60)}))]})]})]})};return a("figure",{class:"excerpt",children:[
a("figcaption",{children:[a("span",{children:[a("b",{children:n})," ",t.name(e),":",f]}),f>1&&p([f-Xt,f],"more above"),h<c.length&&p([h,h+Xt],"more below")]}),l.
map(_)]})}var rt=24,tr=200;function Jt({sources:t,step:e}){let n=nr(t,e),r=rr(t,t.body(e),n),s=i=>{let c=r[i];return c&&a("li",{children:a(Fe,{sources:t,markers:n,...c})},
`${c.source} ${c.ranges.join()}`)},o=r.flatMap(({hasCulprit:i},c)=>i?[c]:[]);return a("ul",{children:a(F,{count:r.length,item:s,batch:8,pinned:o})})}function nr(t,e){
let n=(e.branches??[]).slice(0,tr).flatMap(({span:o,text:i})=>{let c=t.span(o);return c?[{span:c,note:i}]:[]}),r=n.map(o=>{let i=({span:c,note:u})=>!u.startsWith(
"with ")&&ee(o.span,c)&&!ee(c,o.span);return{...o,kind:n.some(i)?"entered":"taken"}}),s=t.span(e.span);return s&&r.push({span:s,kind:"culprit",note:e.kind==="fa\
iled"?"failed here":"blocked here"}),r}function rr(t,e,n){let r=new Map;if(e){let s=e[3]-e[1]>=rt&&n.some(({span:o})=>ee(e,o));r.set("body",{source:e[0],ranges:[
[e[1],s?e[1]+1:e[3]]]})}for(let s of n){let{span:o,kind:i}=s,c=ee(e,o),u=c?void 0:t.definition(o),l=c?"body":`${o[0]} ${u?.line??o[1]}`,m=r.get(l)??{source:o[0],
heading:u?.heading,ranges:[]};if(r.set(l,m),m.hasCulprit||=i==="culprit",m.ranges.push(or(t,s)),u&&!nt(m)){let d=o[3]-u.line<rt;m.ranges.push([u.line,d?o[3]:u.line])}}
return[...r.values()].sort((s,o)=>Number(nt(s))-Number(nt(o)))}function nt({heading:t}){return t?.startsWith("mapping")??!1}function or(t,{span:[e,n,,r],kind:s}){
let o=t.lines(e),i=n;for(;/^\s*\\\*/.test(o[i-2]??"");)i-=1;return[i-1,s==="entered"&&r-n>=rt?n:r]}var Yt=44,ot=160;function I({name:t,value:e,marks:n,isOpen:r}){let[s,o]=x(),i=e===void 0?"unknown":N(e,ot),c=j(e)?.length,u=!!n&&n.children.size+n.removed.length>
0,l=u||(c===void 0?i.length>=ot:i.length>Yt),m=l&&(s??(u||!!r)),d=n?.action?"ins":"span",p=a(R,{children:[t&&a("span",{class:"name",children:t})," ",n?.before!==
void 0&&a(R,{children:[a("del",{children:N(n.before,Yt)})," \u2192"," "]}),m?a("span",{class:"muted",children:ir(e)}):a(d,{class:"value",children:i})]});return a(
"li",{class:n?n.action??"modified":void 0,children:[l?a("button",{class:"disclosure line","aria-expanded":m,onClick:()=>o(!m),children:p}):a("div",{class:"line",
children:p}),m&&e!==void 0&&(c===void 0?a("pre",{children:N(e)}):a(sr,{value:e,marks:n}))]})}function sr({value:t,marks:e}){let n=s=>{let o=Z(t)?"":Se(t,s).replace(
/^\./,"");return a(I,{name:o,value:we(t,s),marks:e?.children.get(s)},o||s)},r=s=>{let o=e?.removed[s]??"",[i,c]=B(t)?o:[void 0,o];return a("li",{class:"remove",
children:a("div",{class:"line",children:[i!==void 0&&a("span",{class:"name",children:ae(i).replace(/^\./,"")})," ",a("del",{children:N(c,ot)})]})})};return a("u\
l",{children:[a(F,{count:e?.removed.length??0,item:r}),a(F,{count:j(t)?.length??0,item:n,pinned:e?.children.keys()})]})}function ir(t){let e=j(t)?.length;if(e===
void 0)return"";let[n,r]=B(t)?typeof t.map[0]?.[0]=="string"?["record","field"]:["function","key"]:[Z(t)?"set":"sequence","element"];return e===0?`empty ${n}`:`${n}\
 with ${e.toLocaleString("en")} ${r}${e===1?"":"s"}`}function Zt({view:t,cursor:e}){let{run:n}=t,r=C(()=>{let u=new Map([void 0,...t.columns].map(l=>[l,[]]));for(let[l,{lane:m}]of n.variables.entries())t.showsVariable(
l)&&u.get(m)?.push(l);return[...u].filter(([,l])=>l.length>0)},[n,t]),s=e.marks().children,o=u=>a(I,{name:n.variables[u]?.name??"",value:e.state[u],marks:s.get(
u)},u),i=u=>{let[l,m=[]]=r[u]??[];if(n.lanes.length===0)return m.map(o);let d=l===void 0||m.length<=6||m.some(p=>s.has(p));return a(ar,{name:n.laneName(l)??"Glo\
bal variables",isOpen:d,children:m.map(o)},l??-1)},c=r.flatMap(([,u],l)=>u.some(m=>s.has(m))?[l]:[]);return a("ul",{class:"tree",children:a(F,{count:r.length,item:i,
pinned:c})})}function ar({name:t,isOpen:e,children:n}){let[r,s]=x(),o=r??e;return a("li",{children:[a("button",{class:"disclosure line group","aria-expanded":o,
onClick:()=>s(!o),children:t}),o&&a("ul",{children:n})]})}function Qt({run:t,step:e,select:n}){let r=(c,u)=>a("button",{class:"link",onClick:()=>n(u),children:[c," in step ",u+1]}),s=({sent:c,received:u,lost:l})=>c!==e?
c===void 0?"sender unknown":r("sent",c):u!==void 0?r("received",u):l===void 0?"not received":l===e?"lost":r("lost",l),o=t.messagesAt(e),i=c=>{let u=o[c];if(!u)return null;
let l=u.sent===e,m=t.laneName(l?u.to:u.from);return a("li",{children:[l?"Sends":u.received===e?"Receives":"Loses"," ",a("code",{children:M(u.label)}),m!==void 0&&
` ${l?"to":"from"} ${m}`," (",s(u),")",u.value!==void 0&&a("ul",{class:"tree",children:a(I,{name:u.channel??"",value:u.value})})]})};return a("ul",{class:"traff\
ic",children:a(F,{count:o.length,item:i})})}function He({run:t}){let{sources:e,outcome:n}=t,{details:r=[],explanation:s=[]}=n,o=t.cycleText(),i=e.span(s.findLast(({span:m})=>m!==void 0)?.span),c=n.span===
t.step(t.finalStep).span?i:e.span(n.span)??i;if(r.length+s.length===0&&!o&&!c)return null;let u=i?[{span:i,kind:"culprit"}]:[],l=c?.[1]??0;for(;c&&/^\s*\\\*|==\s*$/.
test(e.lines(c[0])[l-2]??"");)l-=1;return a("div",{class:t.hasFailed?"explanation failed":"explanation",children:a(K,{heading:"h2",title:t.hasFailed?"What went \
wrong":"Details",children:[a("p",{children:a("b",{children:n.summary})}),o&&a("p",{children:o}),c&&a(Fe,{sources:e,source:c[0],ranges:[[l,c[3]]],markers:u}),s.length>
0&&a("ol",{class:"conjuncts","aria-label":"From the invariant to its false part",children:s.map(({text:m,holds:d,bindings:p=[]})=>a("li",{children:[a("code",{children:Ne(
m)})," ",a("span",{class:"truth",children:["is ",d?"TRUE":"FALSE"]}),a("ul",{class:"tree",children:p.map(([f,h])=>a(I,{name:`${f} =`,value:h}))})]}))}),r.map(m=>a(
"pre",{children:M(m)}))]})})}var en=new Map([["failed","This step fails."],["rejected","The model cannot take this recorded step."],["unchecked","This step was recorded after the mismatch, \
and was not checked."]]);function tn({view:t,step:e,select:n}){let{run:r}=t,s=C(()=>r.cursor(),[r]),o=et(r,s.edits(e)).filter(({variable:h})=>t.showsVariable(h)),
i=r.step(e),{accesses:c=[],kind:u=""}=i,l=r.sources.caption(i),m=i.text===r.stepName(i)?void 0:i.text,d=r.faults.filter(({start:h,end:_=1/0})=>h<=e&&e<=_),p=!!r.
sources.body(i)||i.span!==void 0||!!i.branches?.length,f=h=>{let[_,g,b]=c[h]??[];return a(I,{name:`${_??""} ${g??""}`,value:b})};return a("aside",{class:"inspec\
tor","aria-label":"Selected step",tabIndex:0,children:[e===r.finalStep&&a(He,{run:r}),a("h2",{children:["Step ",e+1,": ",r.laneName(i.lane)," ",a("code",{children:M(
r.stepName(i))})]}),l&&a("p",{class:"caption",children:[l,"."]}),!t.showsStep(e)&&a("p",{class:"muted",children:"The filters hide this step in the diagram."}),en.
has(u)&&a("p",{class:u==="unchecked"?"muted":"problem",children:en.get(u)}),m&&a("pre",{class:"reason",children:M(m)}),d.slice(-10).map(h=>a("p",{class:"fault",
children:[M(h.text),h.start<e&&` (since step ${h.start+1})`]})),r.messagesAt(e).length>0&&a(K,{title:"Messages",children:a(Qt,{run:r,step:e,select:n})}),o.length>
0&&a(K,{title:"Changes",children:a("ul",{class:"tree",children:a(F,{count:o.length,item:h=>o[h]&&a(lr,{run:r,edit:o[h]}),batch:12})})}),c.length>0&&a(K,{title:"\
Reads and writes",isCollapsed:o.length>0,children:a("ul",{class:"tree",children:a(F,{count:c.length,item:f})})}),p&&a(K,{title:"Source",children:a(Jt,{sources:r.
sources,step:i})}),r.variables.length>0&&a(K,{title:"State",children:a(Zt,{view:t,cursor:s})})]})}function lr({run:t,edit:{variable:e,path:n,action:r,before:s,after:o}}){
let i=(t.variables[e]?.name??"")+n;if(r==="remove")return a("li",{class:"remove",children:a("div",{class:"line",children:[a("span",{class:"name",children:[i," \u2212"]}),
" ",a("del",{children:N(s??"",160)})]})});let c={action:r,before:s,children:new Map,removed:[]};return a(I,{name:r==="insert"?`${i} +`:i,value:o,marks:c})}function nn({session:t,step:e}){let[n,r]=x(""),[s,o]=x();return O(()=>{let i=!0;return o(void 0),n&&t.evaluate(e,n).then(c=>{i&&o(c)}),()=>i=!1},[n,e,t.live.revision]),
a("div",{class:"evaluator",children:[a("input",{type:"text","aria-label":"Expression",placeholder:`Evaluate a TLA+ expression in the state of step ${e+1}, and p\
ress Enter`,spellcheck:!1,onKeyDown:({key:i,currentTarget:c})=>{i==="Enter"&&r(c.value.trim())}}),a("div",{role:"status","aria-label":"Value",children:s&&("erro\
r"in s?a("pre",{class:"problem",children:s.error}):a("ul",{class:"tree",children:a(I,{name:`${n} =`,value:s.value,isOpen:!0})}))})]})}function rn({run:t,step:e,session:n,palette:r}){let{choices:s=[],moreChoices:o,diagnostics:i,notice:c}=n.live,u=C(()=>t.cursor(),[t]),l=t.steps.length-1,m=d=>{let p=s[d]??
{},f=u.preview(l,p.changes??[],h=>tt(t,p,h));return l<0&&(f.name=`Initial state ${d+1}`),f.caption??=p.branches?.map(({text:h})=>h).join("; "),a("li",{children:a(
"button",{onClick:()=>n.take(d),children:a(Te,{summary:f,colour:r.series(p.lane??p.label)})})})};return a("section",{class:"live","aria-label":"Explore",children:[
a("div",{class:"controls",children:[a("h2",{children:l<0?"Pick an initial state":`Pick step ${l+2}`}),e<l&&a("button",{onClick:()=>n.back(e),children:["Go back \
to step ",e+1]}),a("button",{disabled:l<0,onClick:n.undo,children:"Undo"})]}),a("div",{role:"alert",children:[n.problem&&a("p",{class:"problem",children:n.problem}),
i&&a("pre",{class:"problem",children:i}),c&&a("p",{class:"muted",children:c})]}),a("ul",{class:"choices","aria-label":"Enabled steps",children:a(F,{count:s.length,
item:m})}),s.length===0&&a("p",{class:"muted",children:"No step is enabled."}),!!o&&a("p",{class:"muted",children:[o.toLocaleString("en")," more are enabled, bu\
t not listed."]}),l>=0&&a(nn,{session:n,step:e})]})}var cr=500,sn="The server does not answer. Is `mpcal-build explore` still running?";async function on(t){let e=new URLSearchParams(location.search).get("token")??
"";try{return await(await fetch("/api",{method:"POST",headers:{"Content-Type":"application/json","X-Mpcal-Token":e},body:JSON.stringify(t)})).json()}catch{return{
error:sn}}}function an(t,e){let{live:n}=t.document,[r,s]=x(),o=U(n?.revision),i=async(u,l)=>{let m=await on({...u,revision:l});l===o.current&&("error"in m?s(m.error):
"unchanged"in m?s(d=>d===sn?void 0:d):(o.current=m.live?.revision,s(void 0),e(new te(m))))};if(O(()=>{if(!n)return;let u=!1,l=setInterval(()=>{u||(u=!0,i({op:"p\
oll"},o.current).finally(()=>u=!1))},cr);return()=>clearInterval(l)},[]),!n)return;let c=u=>{i({op:"back",step:u},n.revision)};return{live:n,problem:r,take:u=>{
i({op:"take",choice:u},n.revision)},back:c,undo:()=>{let u=t.steps.filter(({kind:l})=>l!=="failed").length;u>0&&c(u-2)},evaluate:(u,l)=>on({op:"evaluate",step:u,
expression:l})}}function ln(t,e){return new Set(t.filter(n=>e.some(r=>r.name===n)))}var Ie=class{constructor(e,n){this.run=e;let r=ln(n.processes,e.lanes);this.variableNames=ln(
n.variables,e.variables),this.columns=e.lanes.flatMap(({name:s},o)=>r.size===0||r.has(s)?[o]:[]),this.columnOfLane=new Map(this.columns.map((s,o)=>[s,o])),this.
rowOfStep=new Float64Array(e.steps.length);for(let[s,{lane:o,changes:i}]of e.steps.entries()){let c=o===void 0||this.columnOfLane.has(o),u=this.variableNames.size===
0||i?.some(([m])=>this.showsVariable(m)),l=s===0||s===e.finalStep&&e.hasFailed||c&&u;this.rowOfStep[s]=l?this.rows.push(s)-1:this.rows.length-.5}}run;rows=[];columns;columnOfLane;rowOfStep;variableNames;get filtersVariables(){
return this.variableNames.size>0}row(e){return this.rowOfStep[e]??this.rows.length-.5}column(e){return e===void 0?void 0:this.columnOfLane.get(e)}showsStep(e){return Number.
isInteger(this.row(e))}showsVariable(e){return!this.filtersVariables||this.variableNames.has(this.run.variables[e]?.name??"")}move(e,n){let r=(n>0?Math.floor:Math.
ceil)(this.row(e))+n;return this.rows[Math.max(0,Math.min(this.rows.length-1,r))]??e}};var cn=new WeakMap;function ur(t){let e=t.cursor();return t.steps.map((n,r)=>{let s=[t.laneName(n.lane),t.stepName(n),n.kind,n.text,t.sources.caption(n)];for(let{
text:o}of n.branches??[])s.push(o);for(let{variable:o,path:i,before:c,after:u}of e.edits(r))s.push(`${t.variables[o]?.name??""}${i}:`,N(u??c??""));for(let[,o,i]of n.
accesses??[])s.push(o,N(i));for(let{label:o,value:i,lost:c}of t.messagesAt(r))s.push(o,i===void 0?"":N(i),c===r?"lost":"");for(let{kind:o,text:i}of t.faultsAt(r))
s.push(o,i);return s.join(" ").toLowerCase()})}function un(t,e){let n=e.toLowerCase().split(/\s+/).filter(Boolean);if(n.length===0)return[];let r=cn.get(t.run)??
ur(t.run);return cn.set(t.run,r),t.rows.filter(s=>n.every(o=>r[s]?.includes(o)))}function ce(t,e,n){return n>0?t.find(r=>r>e)??t[0]:t.findLast(r=>r<e)??t.at(-1)}function pn({run:t,select:e,children:n}){let{title:r,origin:s,facts:o=[]}=t.document,{summary:i,kind:c}=t.outcome;return a("header",{class:t.hasFailed?"failed":
c,children:[a("div",{class:"verdict",children:[a("h1",{children:[a("span",{class:"title",children:[r,":"]})," ",i]}),t.hasFailed&&t.steps.length>0&&a("button",{
class:"link",onClick:()=>e(t.finalStep),children:["at step ",t.finalStep+1]}),a("dl",{class:"facts",children:[["from",s],...o].map(([u,l])=>a("div",{children:[a(
"dt",{children:u})," ",a("dd",{children:l})]}))})]}),a("div",{class:"actions",children:n})]})}var pr=new Map([["ArrowDown","\u2193"],["ArrowUp","\u2191"],["ArrowLeft","\u2190"],["ArrowRight","\u2192"]]);function mn({dialog:t,shortcuts:e}){return a("dialo\
g",{ref:t,"aria-labelledby":"help-title",children:[a("h2",{id:"help-title",children:"Keyboard shortcuts"}),a("table",{children:e.map(({keys:n,description:r})=>a(
"tr",{children:[a("th",{scope:"row",children:n.map(s=>a("kbd",{children:pr.get(s)??s}))}),a("td",{children:r})]}))}),a("button",{onClick:({currentTarget:n})=>n.
closest("dialog")?.close(),children:"Close"})]})}var mr=/^(Arrow|Page|Home$|End$)/;function fn(t){ie(()=>{let e=n=>{let r=n.target instanceof Element?n.target:document.body;if(n.ctrlKey||n.metaKey||n.altKey||r.
closest("input:not([type=checkbox]), dialog")||mr.test(n.key)&&r.closest(".inspector, .live, .menu"))return;let s=t.find(({keys:o})=>o.includes(n.key));s&&(n.preventDefault(),
s.action())};return addEventListener("keydown",e),()=>removeEventListener("keydown",e)})}function dn(){let t=new URLSearchParams(location.hash.slice(1)),e=Number(t.get("step"));return{step:Number.isInteger(e)&&e>0?e-1:void 0,processes:t.getAll("proc\
ess"),variables:t.getAll("variable"),query:t.get("search")??""}}function fr({step:t,processes:e,variables:n,query:r}){let s=new URLSearchParams;t!==void 0&&s.set(
"step",String(t+1));for(let i of e)s.append("process",i);for(let i of n)s.append("variable",i);r&&s.set("search",r);let o=new URL(location.href);o.hash=s.toString();
try{history.replaceState(null,"",o)}catch{}}var dr=100;function hn(){let[t,e]=x(dn);return O(()=>{let n=()=>e(dn());return addEventListener("hashchange",n),()=>removeEventListener(
"hashchange",n)},[]),O(()=>{let n=location.hash,r=setTimeout(()=>{location.hash===n&&fr(t)},dr);return()=>clearTimeout(r)},[t]),[t,n=>e(r=>({...r,...n}))]}var Oe=15;function _n(t,e,n,r){let{run:s,rows:o}=t,i=l=>s.step(l).lane===s.step(e).lane,c=s.messagesAt(e);return[[["ArrowDown","j"],"Next step",()=>t.move(e,1)],
[["ArrowUp","k"],"Previous step",()=>t.move(e,-1)],[["PageDown"],`${Oe} steps forward`,()=>t.move(e,Oe)],[["PageUp"],`${Oe} steps back`,()=>t.move(e,-Oe)],[["Ho\
me"],"First step",()=>o[0]],[["End"],"Last step",()=>o.at(-1)],[["J"],"Next step of the same process",()=>o.find(l=>l>e&&i(l))],[["K"],"Previous step of the sam\
e process",()=>o.findLast(l=>l<e&&i(l))],[["ArrowLeft"],"The step that sent the received message",()=>c.find(({received:l})=>l===e)?.sent],[["ArrowRight"],"The \
step that receives the sent message",()=>c.find(({sent:l,received:m})=>l===e&&m!==void 0)?.received],[["f"],"The failure",()=>s.finalStep],[["n"],"Next match",()=>ce(
n,e,1)],[["N"],"Previous match",()=>ce(n,e,-1)]].map(([l,m,d])=>({keys:l,description:m,action:()=>r(d()??e)}))}var gn=8,st=matchMedia("(prefers-color-scheme: dark)");function yn(){let t=document.body.dataset.vscodeThemeKind;return t?!t.endsWith("light"):st.matches}function hr(t){
document.documentElement.dataset.theme=t?"dark":"light";let e=getComputedStyle(document.documentElement),n=o=>e.getPropertyValue(`--${o}`).trim(),r=Array.from({
length:gn},(o,i)=>n(`series-${i}`)),s=n("muted");return{background:n("background"),text:n("text"),muted:s,rule:n("rule"),accent:n("accent"),danger:n("danger"),warning:n(
"warning"),cycle:n("cycle"),series:o=>o===void 0?s:r[o%gn]??s}}function bn(){let[t,e]=x(yn);return O(()=>{let n=()=>e(yn()),r=new MutationObserver(n);return r.observe(
document.body,{attributeFilter:["data-vscode-theme-kind"]}),st.addEventListener("change",n),()=>{r.disconnect(),st.removeEventListener("change",n)}},[]),{palette:C(
()=>hr(t),[t]),isDark:t,toggle:()=>e(!t)}}function it({title:t,hint:e,names:n,chosen:r,choose:s}){let o=U(null);O(()=>{let u=({target:l})=>{o.current&&!o.current.contains(l)&&(o.current.open=!1)};return addEventListener(
"pointerdown",u),()=>removeEventListener("pointerdown",u)},[]);let i=({key:u})=>{u!=="Escape"||!o.current||(o.current.open=!1,o.current.querySelector("summary")?.
focus())},c=u=>s(r.includes(u)?r.filter(l=>l!==u):[...r,u]);return n.length===0?null:a("details",{class:"menu",ref:o,onKeyDown:i,children:[a("summary",{class:r.
length>0?"active":"",children:[t,": ",r.length>0?`${r.length} of ${n.length}`:"all"]}),a("div",{role:"group","aria-label":t,children:[a("p",{class:"muted",children:e}),
n.map(u=>a("label",{children:[a("input",{type:"checkbox",checked:r.includes(u),onChange:()=>c(u)})," ",u]}))]})]})}function vn({view:t,step:e,selection:n,matches:r,searchBox:s,update:o}){let{run:i}=t,c=C(()=>[...new Set(i.variables.map(({name:f})=>f))].sort(),[i]),u=n.processes.
length+n.variables.length>0,l=r.indexOf(e)+1,m=`${r.length.toLocaleString("en")} ${r.length===1?"match":"matches"}`,d=f=>{f.key==="Enter"&&o({step:ce(r,e,f.shiftKey?
-1:1)??e}),(f.key==="Enter"||f.key==="Escape")&&f.preventDefault(),f.key==="Escape"&&document.getElementById("steps")?.focus()},p=f=>{Number.isInteger(f)&&o({step:Math.
max(1,Math.min(i.steps.length,f))-1})};return a("nav",{class:"toolbar","aria-label":"Steps and filters",children:[a("button",{"aria-label":"Previous step",onClick:()=>o(
{step:t.move(e,-1)}),children:"\u2191"}),a("button",{"aria-label":"Next step",onClick:()=>o({step:t.move(e,1)}),children:"\u2193"}),a("label",{children:["Step",
" ",a("input",{type:"number",min:1,max:i.steps.length,value:e+1,onChange:({currentTarget:f})=>p(f.valueAsNumber)},i.steps.length)," ","of ",i.steps.length.toLocaleString(
"en")]}),a(it,{title:"Processes",hint:"Show only the steps of:",names:i.lanes.map(({name:f})=>f),chosen:n.processes,choose:f=>o({processes:f})}),a(it,{title:"Va\
riables",hint:"Show only the steps that change:",names:c,chosen:n.variables,choose:f=>o({variables:f})}),u&&a("button",{onClick:()=>o({processes:[],variables:[]}),
children:["Clear filters (",(i.steps.length-t.rows.length).toLocaleString("en")," hidden)"]}),a("input",{type:"search",ref:s,"aria-label":"Search",placeholder:"\
Search labels, values and messages",value:n.query,onInput:({currentTarget:f})=>o({query:f.value}),onKeyDown:d}),a("output",{"aria-label":"Matches",class:"muted",
children:n.query.trim()&&(l>0?`${l.toLocaleString("en")} of ${m}`:m)})]})}function wn({initial:t}){let[e,n]=x(t),[r,s]=hn(),{processes:o,variables:i,query:c}=r,{palette:u,isDark:l,toggle:m}=bn(),d=C(()=>new Ie(e,{processes:o,variables:i}),
[e,o,i]),p=C(()=>new Pe(d),[d]),f=C(()=>un(d,c),[d,c]),h=Math.min(r.step??e.finalStep,e.steps.length-1),_=k=>s({step:k}),g=an(e,k=>{n(k),s({step:void 0})}),b=U(
null),y=U(null),w=()=>y.current?.showModal(),$=[..._n(d,h,f,_),{keys:["/"],description:"Search",action:()=>b.current?.focus()},...g?[{keys:["u"],description:"Un\
do the last step",action:g.undo}]:[],{keys:["t"],description:"Switch the theme",action:m},{keys:["?"],description:"This list",action:w}];fn($);let v=e.steps.length>
0;return a(R,{children:[a(pn,{run:e,select:_,children:[v&&a(Kt,{view:d,summaries:p,step:h,palette:u}),a("button",{onClick:m,children:l?"Light theme":"Dark theme"}),
v&&a("button",{onClick:w,children:"Keys"})]}),v&&a(vn,{view:d,step:h,selection:r,matches:f,searchBox:b,update:s}),a("main",{children:[(v||g)&&a("div",{class:"ru\
n",children:[v&&a(Wt,{view:d,summaries:p,step:h,matches:f,palette:u,select:_}),g&&a(rn,{run:e,step:h,session:g,palette:u})]}),v&&a(tn,{view:d,step:h,select:_}),
!v&&!g&&a("div",{class:"inspector",children:[a(He,{run:e}),a("p",{class:"muted",children:"There are no steps to show."})]})]}),a(mn,{dialog:y,shortcuts:$})]})}function _r(){let t=C(()=>new te(JSON.parse(document.getElementById("run")?.textContent??"")),[]);return a(wn,{initial:t})}function gr(){let[t]=Tt();return t?a(
"p",{role:"alert",class:"problem",children:["This run cannot be shown: ",t instanceof Error?t.message:"unknown error"]}):a(_r,{})}oe(a(gr,{}),document.getElementById(
"app")??document.body);})();
